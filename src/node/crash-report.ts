/**
 * Builds the report that is logged when a bug crashes the process: where it happened, and what the server was doing.
 */
import { Client as Field, Frame, Logged } from "../../assembly/abi.ts";
import { latin1Text } from "../base/bytes/bytes.ts";
import { atollCommit, atollVersion } from "../base/version.ts";
import { quote } from "../config/quoting.ts";
import type { BareNode } from "./bare-node.ts";
import { linesOf } from "./info/fields.ts";
import type { Section } from "./info/sections.ts";
import { shorten } from "./stats/command-log.ts";
import { withoutSecrets } from "./stats/redact.ts";

const clientsMax = 100;

/** Without replication and persistence: asking those may pass on writes of the command that has failed. */
const infoSections = ["server", "clients", "memory", "stats", "commandstats", "keyspace"];

const partsWith = <Parts extends BareNode>(
  sections: readonly Section<Parts>[],
): Record<string, (node: Parts, nowMs: number) => Iterable<string>> => ({
  "CURRENT COMMAND": currentCommand,
  "ENGINE REGISTERS": registers,
  INFO: function* (node, nowMs) {
    for (const { name, text } of sections) {
      if (infoSections.includes(name)) yield* linesOf(text(node, nowMs));
    }
  },
  CLIENTS: ({ clients }) =>
    [...clients].slice(0, clientsMax).map((client) => clients.describeForLog(client)),
});

/** Yields the lines one by one, the most important first: the state is damaged, so any part may fail. */
export function* crashReport<Parts extends BareNode>(
  node: Parts,
  sections: readonly Section<Parts>[],
  reason: unknown,
): Generator<string> {
  yield `=== ATOLL BUG REPORT START: version ${atollVersion}, commit ${atollCommit} ===`;
  yield "------ STACK TRACE ------";
  yield* ((reason instanceof Error && reason.stack) || String(reason)).split("\n");
  const wanted = node.configuration.get("crash-log-enabled")
    ? Object.entries(partsWith(sections))
    : [];
  for (const [title, lines] of wanted) {
    yield `------ ${title} ------`;
    try {
      yield* lines(node, node.clock.nowMs());
    } catch (failure) {
      yield `This section of the report could not be produced: ${failure}`;
    }
  }
  yield "=== ATOLL BUG REPORT END: it may contain keys and values; check it before you share it ===";
}

function* currentCommand(node: BareNode): Generator<string> {
  const { engine, clients, commands } = node;
  engine.publishFrame();
  if (clients.call.client === undefined) {
    yield "No client was being served.";
    return;
  }
  yield clients.describeForLog(clients.call.client);
  const argv = engine.arguments.copies(Logged.Arguments);
  const row = commands.lookupLine(argv);
  // Which arguments of an unknown command are secret is not known.
  if (row === undefined) return;
  const shown = shorten({ argv: withoutSecrets(row, argv), count: engine.arguments.count });
  for (const [index, argument] of shown.entries()) {
    const text = quote(latin1Text(argument));
    yield `argv[${index}]: ${index === 0 ? text : node.log.userData(text)}`;
  }
}

/** WebAssembly does not show the processor's registers. The words of the current call and client take their place. */
function* registers({ engine, clients }: BareNode): Generator<string> {
  const current = clients.call.client;
  yield `call: ${namedWords(Frame, (index) => engine.frameWord(index))}`;
  if (current === undefined) return;
  yield `client: ${namedWords(Field, (index) => engine.clientWord(current.handle, index))}`;
}

function namedWords(names: object, read: (index: number) => number): string {
  return Object.entries(names)
    .filter(([name, index]) => typeof index === "number" && name !== "Size")
    .map(([name, index]) => `${name}=0x${read(index).toString(16)}`)
    .join(" ");
}
