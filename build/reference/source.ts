/** Reads what the generator cannot import from source files: doc comments, and private or AssemblyScript constants. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../tools.ts";

/** Returns the concatenated text of the files that match a pattern. */
export function sourceOf(pattern: string): string {
  const paths = [...new Bun.Glob(pattern).scanSync(root)].sort();
  if (paths.length === 0) throw new Error(`no source file matches ${pattern}`);
  return paths.map((path) => readFileSync(join(root, path), "utf8")).join("\n");
}

/** A doc comment, followed by an object's key, a list's element or the first element of a tuple. */
const commentedRow = /^ {2}\/\*\*((?:(?!\*\/).)*)\*\/\s*(?:\[\s*)?"?([\w-]+)"?[:,]/gms;

/** Returns a function that gives the doc comment on a directive's row. It throws unless the comment is one sentence. */
export function sentencesIn(source: string): (name: string) => string {
  const sentences = new Map<string, string>();
  for (const [, comment = "", key = ""] of source.matchAll(commentedRow)) {
    // A row may name its directive through a constant.
    const name = new RegExp(`const ${key} = "(.+)";`).exec(source)?.[1] ?? key;
    sentences.set(name, comment.replace(/\s*\n\s*\*? */g, " ").trim());
  }
  return (name) => {
    const sentence = sentences.get(name) ?? "";
    if (/^[A-Z].*\.$/.test(sentence) && !sentence.includes(". ")) return sentence;
    throw new Error(
      `the directive "${name}" needs a doc comment of one sentence where it is defined`,
    );
  };
}

/** Returns the value of a top-level constant whose definition consists only of numbers and operators. */
export function constantIn(path: string, name: string): number {
  const definition = new RegExp(
    `^(?:export )?const ${name}(?:: \\w+)? = ((?:0x[\\da-f]+|[\\d_.*/<+ ()-])+);`,
    "m",
  );
  const expression = definition.exec(sourceOf(path))?.[1];
  if (expression === undefined) throw new Error(`${path} has no numeric constant ${name}`);
  return new Function(`return ${expression}`)();
}
