/** Writes the help of a subcommand from its table of options. */
import {
  type CommandTable,
  type OptionRow,
  type OptionRows,
  spellingsOf,
} from "../../base/tools/option-rows.ts";

const LINE_LENGTH_MAX = 100;
const ABOUT_COLUMN = 27;

export function helpText(table: CommandTable): string {
  const usage = `usage: ${usageLines(table).join("\n       ")}`;
  const parts = [usage, table.about, optionsHelp(table.options), table.notes ?? ""];
  return `${parts.filter((part) => part !== "").join("\n\n")}\n`;
}

export function usageLines({ name, usage }: CommandTable): string[] {
  return usage.map((form) => `atoll ${name} ${form}`.trimEnd());
}

/** Lists the options under their headings, without a line break at the end. */
export function optionsHelp(options: OptionRows): string {
  const blocks = groupsOf(options).map(({ heading, rows }) => {
    const lines = rows.flatMap(([name, row]) => rowLines(name, row));
    return (heading === "" ? lines : [`${heading}:`, ...lines]).join("\n");
  });
  return blocks.join("\n\n");
}

export interface OptionGroup {
  /** It is "" for the rows without a heading, which come first. */
  readonly heading: string;
  readonly rows: readonly (readonly [name: string, row: OptionRow])[];
}

export function groupsOf(options: OptionRows): OptionGroup[] {
  const all = Object.entries(options);
  const headings = new Set(["", ...all.map(([, { group = "" }]) => group)]);
  return [...headings]
    .map((heading) => ({ heading, rows: all.filter(([, { group = "" }]) => group === heading) }))
    .filter(({ rows }) => rows.length > 0);
}

/** Returns a text such as `-p, --port PORT`. */
export function synopsisOf(name: string, row: OptionRow): string {
  return `${spellingsOf(name, row).join(", ")} ${row.placeholder ?? ""}`.trimEnd();
}

function rowLines(name: string, row: OptionRow): string[] {
  const synopsis = `  ${synopsisOf(name, row)}`;
  const [first = "", ...others] = wrap(row.about, LINE_LENGTH_MAX - ABOUT_COLUMN);
  const indent = (line: string): string => " ".repeat(ABOUT_COLUMN) + line;
  return synopsis.length + 2 > ABOUT_COLUMN
    ? [synopsis, indent(first), ...others.map(indent)]
    : [synopsis.padEnd(ABOUT_COLUMN) + first, ...others.map(indent)];
}

function wrap(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    const last = lines.at(-1);
    if (last === undefined || last.length + 1 + word.length > width) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines;
}
