/** The generated pages of the manual. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ownDirectives } from "../../../build/reference/directive-origins.ts";
import { limitParts } from "../../../build/reference/limits.ts";
import { referencePages } from "../../../build/reference/reference.ts";
import { root } from "../../../build/tools.ts";
import { originalRows } from "../../../src/commands/table.ts";
import { directiveEntries } from "../../../src/config/directives.ts";
import { siteCauses } from "../../../src/health/table/site-causes.ts";
import { readPages } from "../../docs/markdown.ts";

const pages = referencePages();
const lineWith = (page: string, start: string) =>
  pages[`docs/reference/${page}.md`]!.split("\n").find((line) => line.startsWith(`| \`${start}`));

test.each(Object.keys(pages))("%s is current; if not: npm run reference", (path) => {
  expect(readFileSync(join(root, path), "utf8")).toBe(pages[path]!);
});

test("wherever a page quotes the limit of a node's data, it is generated", () => {
  const { nodeData } = limitParts();
  const typed = readPages("README.md", "docs/**/*.md").filter(({ path, text }) =>
    (pages[path]?.replaceAll(`-->${nodeData}<!--`, "") ?? text).includes(nodeData),
  );
  expect(typed.map(({ path }) => path)).toEqual([]);
});

test("every command and every name of a directive is there", () => {
  const commands = originalRows().map((row) => row.fullName.replace("|", " ").toUpperCase());
  expect(
    commands.filter(
      (name) => !new RegExp(`^\\| \`${name}[ \`]`, "m").test(pages["docs/reference/commands.md"]!),
    ),
  ).toEqual([]);
  const names = [...directiveEntries.keys()];
  expect(
    names.filter(
      (name) =>
        !new RegExp(`^\\| (\`\\S+\`, )?\`${name}\``, "m").test(
          pages["docs/reference/directives.md"]!,
        ),
    ),
  ).toEqual([]);
});

test("every cause of a site has a row", () => {
  expect(Object.keys(siteCauses).filter((code) => !lineWith("causes", `${code}\``))).toEqual([]);
});

test("a command has its syntax and its origin", () => {
  expect(lineWith("commands", "MSET ")).toContain("`MSET key value [key value ...]`");
  expect(lineWith("commands", "EXPIRE ")).toContain("seconds [NX \\| XX \\| GT \\| LT]`");
  expect(lineWith("commands", "GET ")).toEndWith("|  |");
  expect(lineWith("commands", "HEXPIRE ")).toEndWith("| Redis 7.4 |");
  expect(lineWith("commands", "CLUSTER MIGRATESLOTS")).toEndWith("| Valkey 9.0 |");
  expect(lineWith("commands", "DEBUG")).toContain("**Atoll's own**");
});

test.each([
  ["DELEX ", "Redis 8.4"],
  ["DELIFEQ ", "Valkey 9.0"],
  ["CLIENT CAPA ", "Valkey 8.0"],
  ["CLIENT IMPORT-SOURCE ", "Valkey 8.1"],
  ["CLUSTER FLUSHSLOT ", "Valkey 9.0"],
  ["CLUSTERSCAN ", "Valkey 9.1"],
])("%sis from %s", (start, origin) => {
  expect(lineWith("commands", start)).toEndWith(`| ${origin} |`);
});

test("a directive has its values and its default", () => {
  expect(lineWith("directives", "appendfsync`")).toContain(
    "`everysec`, `always`, `no` | `everysec`",
  );
  expect(lineWith("directives", "active-expire-effort`")).toContain("number, 1 to 10 | `1`");
  expect(lineWith("directives", "cluster-enabled`")).toEndWith("| start only |");
});

test.each([...ownDirectives])("%s is marked as our own, and a page explains it", (name) => {
  expect(lineWith("directives", `${name}\``)).toMatch(/\*\*Atoll's own\*\*.*see \[/);
});

test("the directives of servers, sites and sentinels show their sentences", () => {
  expect(lineWith("directives", "requirepass`")).toContain("The password of the user `default`.");
  expect(lineWith("directives", "backup-keep`")).toEndWith("kept in the target. | `30` |");
  expect(lineWith("directives", "sentinel parallel-syncs <name>`")).toEndWith("same time. | `1` |");
});

test("the page of our own features has those, and none of Redis", () => {
  const page = pages["docs/reference/only-in-atoll.md"];
  for (const name of [
    ...ownDirectives,
    "atoll sites",
    "atoll cluster failover",
    "TS.MARK",
    "uplink-target",
  ])
    expect(page).toContain(`\`${name}\``);
  expect(lineWith("only-in-atoll", "XINFO STREAM`")).toEndWith("| `BRIEF` |");
  for (const name of ["atoll cluster create", "HEXPIRE", "import-mode"])
    expect(page).not.toContain(`\`${name}\``);
});

test("the options for login and TLS name the subcommands that accept them", () => {
  const list = /^These subcommands accept.*/m.exec(pages["docs/reference/options.md"])[0];
  expect(list).toContain("`atoll sites`");
  expect(list).not.toContain("`atoll secret`");
});
