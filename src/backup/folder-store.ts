/** A folder as a store. Its calls run in other threads, because a network's file system may never answer. */
import { mkdir, opendir, readFile, rename, rm, rmdir, stat, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { toByteText } from "../base/bytes.ts";
import { runLater, syncName } from "../io/files/disk-steps.ts";
import { codeOf, systemErrorText } from "../io/system-error.ts";
import { folderPattern, MANIFEST, sourcePattern } from "./format.ts";
import { BackupFault, deadlineMs, listedMax, type Store } from "./store.ts";

export class FolderStore implements Store {
  readonly folder: string;

  constructor(
    readonly address: string,
    private readonly timeoutMs: number,
  ) {
    this.folder = resolve(address);
  }

  /** The folder above it must exist. */
  create(): Promise<void> {
    return this.timed("create", "", 0, makeFolder(this.folder));
  }

  async list(source?: string): Promise<Map<string, number>> {
    const sizes = new Map<string, number>();
    const namesIn = (name: string, ...harmless: string[]): Promise<string[]> =>
      this.timed("read", name, 0, readNames(join(this.folder, name), harmless));
    const isSource = (name: string): boolean =>
      sourcePattern.test(name) && name === (source ?? name);
    for (const top of (await namesIn("")).filter(isSource)) {
      const inners = await namesIn(top, "ENOTDIR", "ENOENT").catch(({ message }: Error) => {
        throw new BackupFault(
          source ? message : `${message}. If that is another's folder, give yours with --name`,
        );
      });
      for (const inner of inners) {
        const folder = `${top}/${inner}`;
        if (!folderPattern.test(folder)) continue;
        // The failure shows when its manifest is read, and stops no other backup.
        const files = await namesIn(folder, "ENOENT").catch((fault: BackupFault) =>
          fault.kind === "refused" ? [MANIFEST] : Promise.reject(fault),
        );
        for (const file of files) {
          const name = `${folder}/${file}`;
          const status = stat(join(this.folder, name)).catch(() => undefined);
          sizes.set(name, (await this.timed("read", name, 0, status))?.size ?? 0);
          if (sizes.size > listedMax)
            throw new BackupFault(`${this.address} has more than ${listedMax} files`);
        }
      }
    }
    return sizes;
  }

  read(name: string, bytes: number): Promise<Uint8Array> {
    return this.timed("read", name, bytes, readFile(join(this.folder, name)));
  }

  write(name: string, content: Uint8Array): Promise<void> {
    return this.timed("write", name, content.length, writeWhole(join(this.folder, name), content));
  }

  remove(name: string): Promise<void> {
    const path = join(this.folder, name);
    const work = rm(path, { force: true }).then(() => rmdir(dirname(path)).catch(() => undefined));
    return this.timed("delete", name, 0, work);
  }

  private async timed<T>(verb: string, name: string, bytes: number, work: Promise<T>): Promise<T> {
    const ms = deadlineMs(this.timeoutMs, bytes);
    const late = Promise.withResolvers<never>();
    const timer = setTimeout(late.reject, ms, new Error(`no answer in ${Math.ceil(ms / 1000)} s`));
    try {
      return await Promise.race([work, late.promise]);
    } catch (error) {
      const code = codeOf(error);
      throw new BackupFault(
        `Cannot ${verb} ${join(this.address, name)}: ${systemErrorText(error)}`,
        /ENOSPC|EDQUOT/.test(code) ? "full" : /^E/.test(code) ? "refused" : undefined,
      );
    } finally {
      clearTimeout(timer);
    }
  }
}

function ignoring(...codes: readonly string[]): (error: unknown) => undefined {
  return (error) => {
    if (!codes.includes(codeOf(error))) throw error;
    return undefined;
  };
}

async function readNames(path: string, harmless: readonly string[]): Promise<string[]> {
  const names: string[] = [];
  try {
    for await (const { name } of await opendir(path))
      if (names.push(name) > listedMax) throw new Error(`it has more than ${listedMax} files`);
  } catch (error) {
    ignoring(...harmless)(error);
  }
  return names;
}

function keepName(path: string): Promise<void> {
  return new Promise((done, fail) =>
    runLater(syncName(toByteText(path)), (error) => (error === undefined ? done() : fail(error))),
  );
}

function makeFolder(path: string): Promise<void> {
  return mkdir(path, { mode: 0o700 }).then(() => keepName(path), ignoring("EEXIST"));
}

async function writeWhole(path: string, content: Uint8Array): Promise<void> {
  await makeFolder(dirname(dirname(path)));
  await makeFolder(dirname(path));
  const temporary = `${path}.tmp`;
  try {
    await writeFile(temporary, content, { mode: 0o600, flush: true });
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => undefined);
    throw error;
  }
  await keepName(path);
}
