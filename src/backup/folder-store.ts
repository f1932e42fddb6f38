/**
 * Implements the backup `Store` on a folder. File operations run in other threads, because a call to a network file
 * system may hang forever.
 */
import {
  chmod,
  mkdir,
  open,
  opendir,
  readFile,
  realpath,
  rename,
  rm,
  rmdir,
  stat,
} from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { toByteText } from "../base/bytes/bytes.ts";
import { runLater, syncName } from "../io/files/disk-steps.ts";
import { codeOf, systemErrorText } from "../io/system-error.ts";
import { filePattern, MANIFEST, numberPattern, sourcePattern } from "./format.ts";
import { mountProblem } from "./mounts.ts";
import { type Patience, Silence } from "./silence.ts";
import { BackupFault, listedMax, type Store } from "./store.ts";

const partBytesMin = 32 * 1024;
/** As scp and Windows name another machine. */
const remotePattern = /^(?:(?:[\w.-]+@)?(?:[\w.-]+|\[[\da-f:]+\]):(?!\d)|\\\\)/i;
/** The set-group-ID bit, and all rights for the group. */
const groupBits = 0o2070;

export class FolderStore implements Store {
  readonly folder: string;

  constructor(
    readonly address: string,
    private readonly patience: Patience,
  ) {
    this.folder = resolve(address);
  }

  /** Throws if backups would not reach the disk that the user means. The folder above it must exist. */
  async prepare(mayCreate: boolean): Promise<void> {
    const { address, folder } = this;
    if (remotePattern.test(address))
      throw new BackupFault(
        `${address} looks like a folder on another machine. Mount it, or use S3. ` +
          "For a local folder, start the path with ./",
      );
    await this.timed("use", "", 0, async () => {
      const found = await realpath(folder).catch(ignoring("ENOENT"));
      const path = found ?? join(await realpath(dirname(folder)), basename(folder));
      const textOf = (name: string): Promise<string> => readFile(name, "utf8").catch(() => "");
      const tables = {
        fstab: await textOf("/etc/fstab"),
        mountinfo: await textOf("/proc/self/mountinfo"),
      };
      const isFirst =
        found === undefined && (await readNames(dirname(path), ["EACCES"])).length === 0;
      const problem = mountProblem(path, tables, isFirst);
      if (problem !== undefined) throw new Error(problem);
    });
    if (mayCreate) await this.timed("create", "", 0, () => makeFolder(folder));
  }

  async list(source?: string): Promise<Map<string, number>> {
    const sizes = new Map<string, number>();
    const namesIn = (name: string, ...harmless: string[]): Promise<string[]> =>
      this.timed("read", name, 0, () => readNames(join(this.folder, name), harmless));
    const add = async (name: string): Promise<void> => {
      const status = () => stat(join(this.folder, name)).catch(() => undefined);
      sizes.set(name, (await this.timed("read", name, 0, status))?.size ?? 0);
      if (sizes.size > listedMax)
        throw new BackupFault(`${this.address} has more than ${listedMax} files`);
    };
    const addBackup = async (folder: string): Promise<void> => {
      // The failure shows when its manifest is read, and stops no other backup.
      const files = await namesIn(folder, "ENOENT").catch((fault: BackupFault) =>
        fault.kind === "refused" ? [MANIFEST] : Promise.reject(fault),
      );
      for (const file of files) await add(`${folder}/${file}`);
    };
    for (const top of await namesIn("")) {
      if (!sourcePattern.test(top) || top !== (source ?? top)) continue;
      if (source === undefined && filePattern.test(top)) await add(top);
      if (source === undefined && numberPattern.test(top)) await addBackup(top);
      const inners = await namesIn(top, "ENOTDIR", "ENOENT").catch(
        ({ message, kind }: BackupFault) => {
          throw new BackupFault(
            source
              ? message
              : `${message}. If that folder holds someone else's backups, select your own with --name`,
            kind,
          );
        },
      );
      for (const inner of inners) if (numberPattern.test(inner)) await addBackup(`${top}/${inner}`);
    }
    return sizes;
  }

  read(name: string, bytes: number): Promise<Uint8Array> {
    return this.timed("read", name, bytes, async (silence) => {
      await using file = await open(join(this.folder, name));
      // One byte more shows a file that has grown, and a folder.
      const content = new Uint8Array(bytes + 1);
      const read = async (at: number, count: number): Promise<number> =>
        (await file.read(content, at, count, at)).bytesRead;
      return content.subarray(0, await inParts(content.length, silence, read));
    });
  }

  write(name: string, content: Uint8Array): Promise<void> {
    const path = join(this.folder, name);
    return this.timed("write", name, content.length, (silence) =>
      writeWhole(path, content, silence),
    );
  }

  remove(name: string): Promise<void> {
    const path = join(this.folder, name);
    return this.timed("delete", name, 0, async () => {
      await rm(path, { force: true });
      await rmdir(dirname(path)).catch(() => undefined);
    });
  }

  private async timed<T>(
    verb: string,
    name: string,
    bytes: number,
    work: (silence: Silence) => Promise<T>,
  ): Promise<T> {
    using silence = new Silence(this.patience, bytes);
    const late = Promise.withResolvers<never>();
    silence.signal.onabort = () => late.reject(silence.signal.reason);
    try {
      return await Promise.race([work(silence), late.promise]);
    } catch (error) {
      const code = codeOf(error);
      throw new BackupFault(
        `Cannot ${verb} ${join(this.address, name)}: ${systemErrorText(error)}`,
        silence.signal.aborted ? "silent" : kindOf(code),
      );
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

/** Each part shows that the target still answers. They grow while they are quick. Returns the bytes that have moved. */
async function inParts(
  length: number,
  silence: Silence,
  move: (at: number, count: number) => Promise<number>,
): Promise<number> {
  let at = 0;
  for (let part = partBytesMin, moved = 1; at < length && moved > 0; at += moved) {
    const beganMs = performance.now();
    moved = await move(at, Math.min(part, length - at));
    silence.onFlow();
    if (performance.now() - beganMs < silence.ms / 16) part *= 4;
  }
  return at;
}

async function isForGroup(folder: string): Promise<boolean> {
  return ((await stat(folder)).mode & groupBits) === groupBits;
}

/** A share without modes refuses to change them. */
function openToGroup(path: string, mode: number): Promise<void> {
  return chmod(path, mode).catch(ignoring("EPERM", "ENOTSUP", "EOPNOTSUPP"));
}

async function makeFolder(path: string): Promise<void> {
  const isMade = await mkdir(path, { mode: 0o700 }).then(() => true, ignoring("EEXIST"));
  if (!isMade) return;
  if (await isForGroup(dirname(path))) await openToGroup(path, 0o700 | groupBits);
  await keepName(path);
}

async function writeWhole(path: string, content: Uint8Array, silence: Silence): Promise<void> {
  await makeFolder(dirname(dirname(path)));
  await makeFolder(dirname(path));
  const temporary = `${path}.tmp`;
  try {
    {
      await using file = await open(temporary, "w", 0o600);
      if (await isForGroup(dirname(path))) await openToGroup(temporary, 0o660);
      await inParts(content.length, silence, async (at, count) => {
        const { bytesWritten } = await file.write(content, at, count);
        await file.sync();
        return bytesWritten;
      });
    }
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => undefined);
    throw error;
  }
  await keepName(path);
}

function kindOf(code: string): BackupFault["kind"] {
  if (/ENOSPC|EDQUOT/.test(code)) return "full";
  if (/EHOSTDOWN|EHOSTUNREACH|ETIMEDOUT/.test(code)) return "silent";
  return /^E/.test(code) ? "refused" : undefined;
}
