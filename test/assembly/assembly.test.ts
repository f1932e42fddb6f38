/**
 * Finds mistakes that the compiler misses: an enum member that a switch omits, or that is used by only the host or only
 * the engine. It reads the sources as text, and relies on their formatting.
 */
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Command, CommandFlag } from "../../assembly/command-ids.ts";
import { root } from "../../build/tools.ts";
import { CommandTable, commandId } from "../../src/commands/table.ts";
import { loadBuilds } from "../support/engine/unit-module.ts";

/** Functions that handle only some members on purpose. A new member does not concern them. */
const partial: ReadonlySet<string> = new Set([
  // SORT refuses other types before.
  "assembly/types/sort/elements.ts: collect",
  // Only hashes come here.
  "assembly/rdb/hash.ts: hashRdbType",
]);

/** Members that a function does not need. */
const needless: Readonly<Record<string, readonly string[]>> = {
  // A string is read in one piece, by `readStringEntry`.
  "assembly/rdb/read-value.ts: beginValue": ["ValueType.String"],
  "assembly/rdb/read-value.ts: continueValue": ["ValueType.String"],
  // The identity of a module decides its type: see `beginModuleValue`.
  "assembly/rdb/read-value.ts: valueTypeOf": ["ValueType.Series", "ValueType.Bloom"],
  // The callers of these functions have the other cases.
  "assembly/execution/run.ts: runGroup": ["CommandGroup.Other"],
  "assembly/lua/replies.ts: pushOther": ["Mark.Simple", "Mark.Integer", "Mark.Bulk", "Mark.Array"],
  "assembly/rdb/stream.ts: saveOfGroup": [
    "Part.Begin",
    "Part.Nodes",
    "Part.Facts",
    "Part.Producers",
  ],
};

/** The code of each file without its comments, by path. */
function codeIn(folder: string): Map<string, string> {
  const paths = [...new Bun.Glob(`${folder}/**/*.ts`).scanSync(root)].sort();
  const comment = /^\s*(?:\/\*[\s\S]*?\*\/|\/\/.*)/gm;
  return new Map(
    paths.map((path) => [path, readFileSync(join(root, path), "utf8").replace(comment, "")]),
  );
}

const engine = codeIn("assembly");
const host = codeIn("src");
const codeOf = (path: string): string => engine.get(path) ?? host.get(path) ?? "";

interface Enum {
  readonly path: string;
  readonly name: string;
  /** By full name, such as `ValueType.List`. */
  readonly values: ReadonlyMap<string, number>;
}

const enums: Enum[] = [...engine].flatMap(([path, code]) =>
  [...code.matchAll(/\benum (\w+) \{([^}]*)\}/g)].map(([, name = "", body = ""]) => {
    const values = new Map<string, number>();
    let value = -1;
    for (const [, member, given] of body.matchAll(/(\w+)(?: = ([^,]+))?,/g)) {
      value = given === undefined ? value + 1 : Number(given);
      values.set(`${name}.${member}`, value);
    }
    return { path, name, values };
  }),
);

/** Finds the enum of that name, preferably in the file that uses it. */
function enumOf(name: string, user = ""): Enum {
  const named = enums.filter((each) => each.name === name);
  const found = named.find(({ path }) => path === user) ?? named[0];
  if (found === undefined) throw new Error(`there is no enum ${name}`);
  return found;
}

function missingIn(code: string, { values }: Enum): string[] {
  const named = new Set(code.match(/\b[A-Z]\w*\.[A-Z]\w*/g));
  return [...values.keys()].filter((member) => !named.has(member) && !member.endsWith(".Size"));
}

/** Returns the enums of which a function must name every member. */
function enumsListedBy(code: string, path: string): Enum[] {
  const kindsOfValues = [enumOf("ValueType"), enumOf("Encoding")].filter(
    (each) =>
      code.includes(`case ${each.name}.`) || missingIn(code, each).length < each.values.size / 2,
  );
  const switches = code.matchAll(/^( +)switch .*\n +case (\w+)\.[\s\S]*?^\1\}/gm);
  const stopping = [...switches]
    .filter(([text]) => /default:\s+(?:return )?unreachable\(\)/.test(text))
    // The commands are spread over many switches: see test/src/commands/commands.test.ts.
    .filter(([, , name]) => name !== "Command")
    .map(([, , name = ""]) => enumOf(name, path));
  return [...new Set([...kindsOfValues, ...stopping])];
}

describe("no case is missing", () => {
  const functions = [...engine].flatMap(([path, code]) =>
    [
      ...code.matchAll(
        /^( *)(?:export |@inline |static )*(?:function )?(\w+)\(.*[({]\n[\s\S]*?^\1\}$/gm,
      ),
    ].map(([text, , name]) => ({ place: `${path}: ${name}`, path, text })),
  );

  test("in a switch that ends in unreachable(), or wherever types or encodings are listed", () => {
    const found = functions
      .filter(({ place }) => !partial.has(place))
      .flatMap(({ place, path, text }) =>
        enumsListedBy(text, path)
          .flatMap((listed) => missingIn(text, listed))
          .filter((member) => !needless[place]?.includes(member))
          .map((member) => `${place} lacks ${member}`),
      );
    expect(found).toEqual([]);
  });

  test("this check sees every switch, and its exceptions exist", () => {
    const switchesIn = (texts: Iterable<string>): number =>
      [...texts].join("").split(" switch (").length;
    expect(switchesIn(functions.map(({ text }) => text))).toBe(switchesIn(engine.values()));
    const places = functions.map(({ place }) => place);
    for (const place of [...partial, ...Object.keys(needless)]) expect(places).toContain(place);
  });

  const { rows } = new CommandTable();

  test("for a command whose keys have no fixed places", () => {
    const path = "assembly/execution/command-keys.ts";
    const found = rows
      // The only key of SORT_RO is its first argument.
      .filter((row) => (row.flags & CommandFlag.MovableKeys) !== 0 && row.name !== "sort_ro")
      .map((row) => `case Command.${Command[commandId(row.name)]}:`)
      .filter((label) => !codeOf(path).includes(label));
    expect(found.map((label) => `${path} lacks ${label}`)).toEqual([]);
  });

  test("for a subcommand that the engine runs", () => {
    for (const row of rows.filter((each) => each.subcommands.some((child) => !child.host))) {
      const title = `"${row.name.toUpperCase()} <subcommand>`;
      const [path, code = ""] = [...engine].find(([, text]) => text.includes(title)) ?? [];
      const unnamed = row.subcommands
        .filter(({ name, host }) => !host && !code.includes(`Arg.is(1, "${name}")`))
        .map(({ fullName }) => fullName);
      // One of them is the last `else`.
      expect(unnamed.length, `${path} does not tell apart ${unnamed}`).toBeLessThanOrEqual(1);
    }
  });
});

describe("host and engine agree", () => {
  const shared = /^assembly\/(?:abi|settings)\.ts$/;
  // The host takes the only event that it does not name for a command.
  const hostCode = [...host.values(), "KeyEvent.Command"].join("");
  const engineCode = [...engine.values()].join("");

  for (const name of ["Setting", "Yield", "KeyEvent"]) {
    test(`both use each ${name}`, () => {
      const each = enumOf(name);
      expect([
        ...missingIn(hostCode, each).map((member) => `no file of src/ uses ${member}`),
        ...missingIn(engineCode, each).map((member) => `no file of assembly/ uses ${member}`),
      ]).toEqual([]);
    });
  }

  test("shared members have different numbers, which fit into their region or field", () => {
    const found = enums
      .filter(({ path }) => shared.test(path))
      .flatMap(({ name, values }) => {
        // An entry has four bits for each of these.
        const isInEntry = name === "ValueType" || name === "Encoding";
        const size = values.get(`${name}.Size`) ?? (isInEntry ? 16 : Number.POSITIVE_INFINITY);
        const numbers = [...values.values()];
        return [...values]
          .filter(([member]) => !member.endsWith(".Size"))
          .filter(([, value], at) => value >= size || numbers.indexOf(value) !== at)
          .map(([member, value]) => `${member} = ${value} is taken or too large`);
      });
    expect(found).toEqual([]);
  });

  test("the engine exports each function that the host declares, with as many parameters", async () => {
    const [build] = await loadBuilds();
    const declared = [...codeOf("src/engine/exports.ts").matchAll(/^ {2}(\w+)\(([^)]*)\)/gm)];
    expect(declared.length).toBeGreaterThan(100);
    const found = declared
      .map(([, name = "", parameters = ""]) => ({ name, count: parameters.split(":").length - 1 }))
      .filter(
        ({ name, count }) =>
          build?.exports[name]?.length !== count ||
          !new RegExp(`\\b${name}\\b`).test(codeOf("assembly/index.ts")),
      )
      .map(({ name, count }) => `assembly/index.ts lacks ${name} with ${count} parameters`);
    expect(found).toEqual([]);
  });
});
