/** Generates docs/reference/options.md from the option tables of Atoll's subcommands. */

import type { CommandTable, OptionRows } from "../../src/base/tools/option-rows.ts";
import { commands } from "../../src/cli/cluster/commands.ts";
import { clusterTables } from "../../src/cli/cluster/help.ts";
import { loginOptions } from "../../src/cli/shared/login-options.ts";
import {
  groupsOf,
  type OptionGroup,
  synopsisOf,
  usageLines,
} from "../../src/cli/shared/option-help.ts";
import { anchor, code, generatedNote, sections, table } from "./markdown.ts";

/** One line for each table, in the order of the page. */
export const commandTables: readonly CommandTable[] = [
  (await import("../../src/cli/up/option-values.ts")).upTable,
  (await import("../../src/cli/status/status.ts")).statusTable,
  (await import("../../src/cli/up/control.ts")).downTable,
  (await import("../../src/cli/up/restart.ts")).restartTable,
  (await import("../../src/cli/reshape/reshape.ts")).reshapeTable,
  (await import("../../src/cli/up/found.ts")).foundTable,
  (await import("../../src/cli/up/durable.ts")).durableTable,
  (await import("../../src/cli/up/leave.ts")).leaveTable,
  (await import("../../src/cli/recover/recover.ts")).recoverTable,
  (await import("../../src/cli/up/config.ts")).configTable,
  (await import("../../src/cli/backup/backup.ts")).backupTable,
  (await import("../../src/cli/backup/restore.ts")).restoreTable,
  (await import("../../src/cli/ping.ts")).pingTable,
  (await import("../../src/cli/sentinel/check.ts")).sentinelCheckTable,
  (await import("../../src/cli/secret.ts")).secretTable,
  (await import("../../src/cli/verify/verify.ts")).verifyTable,
  (await import("../../src/cli/uplink/options.ts")).uplinkTable,
  (await import("../../src/cli/sites/sites.ts")).sitesTable,
  ...clusterTables(commands),
  (await import("../../src/cli/check/rdb.ts")).checkRdbTable,
  (await import("../../src/cli/check/aof.ts")).checkAofTable,
  (await import("../../src/cli/licenses.ts")).licensesTable,
  (await import("../../src/cli/consistency-test.ts")).consistencyTestTable,
  (await import("../../src/cli/create-cluster.ts")).createClusterTable,
];

export function optionsPage(): string {
  const bodies = commandTables.map((each) => [`atoll ${each.name}`, commandSection(each)] as const);
  return `# Options

${generatedNote}

These are the options of Atoll's own subcommands. \`atoll help SUBCOMMAND\` prints them, too. \
\`atoll cli\` and \`atoll benchmark\` take
the options of redis-cli and redis-benchmark, and a server takes its [directives](directives.md).

A \`TIME\` is a number with one of the units \`ms\`, \`s\`, \`m\`, \`h\` and \`d\`, such as \`500ms\`, \
\`1.5s\` or \`1h30m\`.

${sections([["Login and TLS", loginSection()], ...bodies])}
`;
}

export function subcommandLink({ name }: CommandTable): string {
  return `[${code(`atoll ${name}`)}](options.md#${anchor(`atoll ${name}`)})`;
}

function loginSection(): string {
  const accepting = commandTables.filter(({ options }) =>
    Object.keys(loginOptions).every((name) => name in options),
  );
  return `These subcommands accept the options below: ${accepting.map(subcommandLink).join(", ")}.
So do \`atoll cli\` and \`atoll benchmark\`.

The password comes from the first of these that is given:
\`--askpass\`, \`--password\`, \`--secret-file\`, the environment.

${groupTable({ heading: "", rows: Object.entries(loginOptions) })}`;
}

function commandSection(command: CommandTable): string {
  const shared: OptionRows = loginOptions;
  const all = Object.entries(command.options);
  const own = all.filter(([name, row]) => shared[name] !== row);
  const parts = [
    ["```", ...usageLines(command), "```"].join("\n"),
    ...groupsOf(Object.fromEntries(own)).map(groupTable),
  ];
  if (own.length < all.length)
    parts.push("It accepts the options for [login and TLS](#login-and-tls).");
  return parts.join("\n\n");
}

function groupTable({ heading, rows }: OptionGroup): string {
  const cells = rows.map(([name, row]) => [code(synopsisOf(name, row)), markdownOf(row.about)]);
  const body = table(["option", "meaning"], cells);
  return heading === "" ? body : `${markdownOf(heading)}:\n\n${body}`;
}

/** Sets options as code, and also the words that Markdown would take for a tag or for emphasis. */
function markdownOf(text: string): string {
  return text.replace(/--[a-z][a-z-]*|[^\s(]*[<*][^\s,;)]*/g, code);
}
