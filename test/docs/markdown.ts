/** Reads the parts of the documents that the tests check: blocks of code, headings and links. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

export const root = join(import.meta.dir, "../..");

export interface Page {
  /** Relative to the root. */
  readonly path: string;
  readonly text: string;
}

export interface Example {
  /** Of the opening fence. */
  readonly line: number;
  readonly commands: string;
  /** The content of a block of the language `text` that follows directly. */
  readonly shownOutput: string | undefined;
}

const BLOCK = /^( *)```(\w*)\n([\s\S]*?)^\1```$/gm;
const SHELLS = /^(?:sh|bash|shell|console)$/;
const PROGRAMS = /^(?:js|python)$/;
const FILE_NAME = /^(?:\/\/|#) ([\w-]+\.\w+)\n/;
const NOT_RUN = /<!-- not run: \S.* -->\n$/;

export function readPages(...patterns: readonly string[]): Page[] {
  const paths = patterns.flatMap((pattern) => [...new Bun.Glob(pattern).scanSync(root)]);
  return paths.sort().map((path) => ({ path, text: readFileSync(join(root, path), "utf8") }));
}

/**
 * Returns the blocks for a shell, except those under a line `<!-- not run: reason -->`. A program whose first line is a
 * comment with a file name becomes the command that saves it.
 */
export function examplesOf(text: string): Example[] {
  const blocks = [...text.matchAll(BLOCK)];
  return blocks.flatMap((block, index) => {
    const [whole, , language = "", commands = ""] = block;
    const before = text.slice(0, block.index);
    const line = before.split("\n").length;
    const file = PROGRAMS.test(language) ? FILE_NAME.exec(commands)?.[1] : undefined;
    if (file !== undefined)
      return [
        { line, commands: `cat > ${file} <<'END'\n${commands}END\n`, shownOutput: undefined },
      ];
    if (!SHELLS.test(language) || NOT_RUN.test(before)) return [];
    const next = blocks[index + 1];
    const between = text.slice(block.index + whole.length, next?.index);
    const shownOutput = next?.[2] === "text" && between.trim() === "" ? next[3] : undefined;
    return [{ line, commands, shownOutput }];
  });
}

/** Returns the anchors of the headings, as GitHub names them. */
export function anchorsOf(text: string): string[] {
  const seen = new Map<string, number>();
  return [...text.replace(BLOCK, "").matchAll(/^#+ (.*)/gm)].map(([, heading = ""]) => {
    const name = heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_ -]/gu, "")
      .replaceAll(" ", "-");
    const earlier = seen.get(name) ?? 0;
    seen.set(name, earlier + 1);
    return earlier === 0 ? name : `${name}-${earlier}`;
  });
}

/** Returns the targets of the links that stay in the repository. */
export function linksOf(text: string): string[] {
  const prose = text.replace(BLOCK, "").replace(/`[^`]*`/g, "");
  const targets = [...prose.matchAll(/\]\(([^)\s]+)\)/g)].map(([, target = ""]) => target);
  return targets.filter((target) => !/^\w+:/.test(target));
}
