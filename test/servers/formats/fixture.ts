/** The archive of one release: the folders that it wrote, and in `expected.json` what it reported of them. */
import { mkdirSync, readFileSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { wholenessOf, withChecksum, withJsonChecksum } from "../../../src/base/hashes/checksums.ts";
import { BUS_PORT_OFFSET } from "../../support/run/ports.ts";

export const RELEASES = [
  "fff0257",
  "b6f76dc",
  "969dec3a",
  "cbae3cab",
  "b9b582d1",
  "576804e8",
  "af838990",
];

/** Stands for the folder in which the files were written. */
const HOME = "/recorded";
const TEXT_FILE = /\.(conf|json)$/;
/** A node takes files that are newer than its last stop for a restore. After an upgrade they are older. */
const WRITTEN_AT = new Date("2020-01-01");

type Change = (text: string, path: string) => string;

export class Fixture {
  private constructor(
    private readonly files: Map<string, File>,
    readonly expected,
  ) {}

  static async read(release: string): Promise<Fixture> {
    const files = await new Bun.Archive(await Bun.file(archiveOf(release)).bytes()).files();
    // 0.2.0 wrote a plus into the exponents of a document, which Redis does not.
    const respelled = (_, each) =>
      each?.type === "ReJSON-RL" ? { ...each, value: each.value.replace(/(\de)\+/g, "$1") } : each;
    return new Fixture(files, JSON.parse(await files.get("expected.json")!.text(), respelled));
  }

  /** `folders` has the path of each folder by its name in the archive. */
  static async write(release: string, folders: Record<string, string>, expected: object) {
    const files: Record<string, Uint8Array | string> = {
      "expected.json": JSON.stringify(expected),
    };
    for (const [name, folder] of Object.entries(folders)) {
      for (const path of [...new Bun.Glob("**/*").scanSync(folder)].sort()) {
        if (/\.(log|lock|pid)$/.test(path)) continue;
        const bytes = readFileSync(join(folder, path));
        const isText = TEXT_FILE.test(path);
        files[`${name}/${path}`] = isText ? `${bytes}`.replaceAll(folder, HOME) : bytes;
      }
    }
    await Bun.write(archiveOf(release), await new Bun.Archive(files, { compress: "gzip" }).bytes());
  }

  has(path: string): boolean {
    return this.files.has(path);
  }

  /** Writes one folder to `target`. `change` gets the names and the text files; data files stay as they are. */
  async unpack(folder: string, target: string, change: Change = (text) => text): Promise<void> {
    for (const [name, file] of this.files) {
      if (!name.startsWith(`${folder}/`)) continue;
      const path = join(target, change(name.slice(folder.length), name));
      const content = TEXT_FILE.test(name)
        ? edit(await file.text(), (text) => change(text, name).replaceAll(HOME, target))
        : await file.bytes();
      mkdirSync(dirname(path), { recursive: true });
      // A file with a secret must be private.
      writeFileSync(path, content, { mode: 0o600 });
      utimesSync(path, WRITTEN_AT, WRITTEN_AT);
    }
  }
}

/** Changes a text file and renews its checksum, if it has one. Otherwise new ports and paths would look like damage. */
function edit(original: string, change: (text: string) => string): string {
  const text = change(original);
  if (text === original) return text;
  if (wholenessOf(original, "vars") === "whole")
    return withChecksum(text.replace(/^vars (hasChecksum|checksum) .*\n/gm, ""), "vars");
  if (!text.startsWith("{")) return text;
  const { checksum, ...value } = JSON.parse(text);
  return checksum === undefined ? text : JSON.stringify(withJsonChecksum(value));
}

function archiveOf(release: string): string {
  return join(import.meta.dir, `${release}.tar.gz`);
}

/** The recorded ports may be taken here. This moves six of them, with their bus ports. */
export function movePorts(text: string, from: number, to: number): string {
  // In nodes.conf, a slot follows "-" and a size follows ",".
  return text.replace(/(?<![-,])\b\d{5}\b/g, (number) => {
    const at = (Number(number) - from) % BUS_PORT_OFFSET;
    return at >= 0 && at < 6 ? `${Number(number) - from + to}` : number;
  });
}
