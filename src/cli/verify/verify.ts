/**
 * `atoll verify`: runs on demand the data comparison and the file check that the nodes of a site or a durable cluster
 * otherwise run in the background.
 */
import { messageOf } from "../../base/attempt.ts";
import { type CommandTable, flag, text } from "../../base/tools/option-rows.ts";
import { readBoxFile } from "../../box/folder.ts";
import { leftNodes } from "../../box/nodes.ts";
import { withLoginAdvice } from "../../remote/call-failure.ts";
import type { Access } from "../../remote/login.ts";
import { TlsOptions } from "../../remote/tls-options.ts";
import { suggest } from "../../supervisor/texts.ts";
import { parseAddress } from "../cluster/manager/addresses.ts";
import { loginOptions, readLogin } from "../shared/login-options.ts";
import { reportError } from "../shared/report-error.ts";
import { directoryOption, readDirectoryCommand } from "../up/command.ts";
import { findLayout, placesOf } from "../up/layout.ts";
import { compareShard } from "./compare.ts";
import { checkFiles } from "./files.ts";
import { keepVersion } from "./keep.ts";
import { Nodes, nameOf, type Outcome, outcomes, type Shard, say } from "./nodes.ts";

export const verifyTable = {
  name: "verify",
  usage: ["[HOST:PORT] [options]"],
  about: `Compares the data of each primary with that of its replicas, in a site or a durable cluster.
Clients keep working. A replica gets a new copy if it differs and the other nodes agree. In every
other case nothing is overwritten, and the command names some of the keys that differ.
Then each node reads its files from the disk, and rewrites damaged ones from memory.

On a box it needs no address and no password. The exit code is 0 if all is well, 1 if a fault
remains or the command has failed, and 2 if some node could not be checked.`,
  options: {
    keep: text(
      "HOST:PORT",
      "if copies differ, overwrite the other nodes of the shard with the data of this node",
    ),
    yes: flag("do not ask for confirmation"),
    ...directoryOption,
    ...loginOptions,
  },
  wordsMax: Infinity,
} satisfies CommandTable;

const endings: Readonly<Record<Outcome, { readonly code: number; readonly text: string }>> = {
  good: { code: 0, text: "All nodes passed the checks." },
  incomplete: { code: 2, text: "Not all nodes could be checked." },
  bad: { code: 1, text: "A fault remains; see above." },
};

/** Returns the exit code. */
export async function verify(argv: readonly string[]): Promise<number> {
  const command = readDirectoryCommand(verifyTable, argv);
  if (typeof command === "number") return command;
  const { values, words, directory } = command;
  const login = await readLogin(values);
  const keepCommand =
    words.length > 0 ? `atoll verify ${words[0]} --keep` : `${suggest("verify", directory)} --keep`;
  try {
    const nodes = words.length > 0 ? nodesAt(words, login) : nodesIn(directory, login);
    if (values.keep !== undefined) await keepVersion(nodes, values.keep, values.yes);
    const { code, text } = endings[await checkAll(nodes, keepCommand)];
    say(text);
    return code;
  } catch (error) {
    return reportError("verify", withLoginAdvice(messageOf(error)));
  }
}

async function checkAll(nodes: Nodes, keepCommand: string): Promise<Outcome> {
  const found = new Set<Outcome>();
  const shards = await nodes.shards();
  if (shards.length === 0) found.add("incomplete");
  for (const shard of shards) found.add(await checkShard(nodes, shard, keepCommand));
  // A repair writes what is in memory, so the comparison comes first. A node without data still has its nodes.conf.
  for (const node of await nodes.lines())
    if (!node.flags.includes("handshake")) found.add(await checkFiles(nodes, node));
  return outcomes.findLast((outcome) => found.has(outcome)) ?? "incomplete";
}

/** Begins again, at most twice, if the shard has failed over meanwhile. */
async function checkShard(
  nodes: Nodes,
  shard: Shard,
  keepCommand: string,
  retries = 2,
): Promise<Outcome> {
  try {
    return await compareShard(nodes, shard, keepCommand);
  } catch (error) {
    const shards = await nodes.shards();
    const next = shards.find(({ primary }) => shard.replicas.some(({ id }) => id === primary.id));
    if (next !== undefined && retries > 0) return checkShard(nodes, next, keepCommand, retries - 1);
    say(`The data of ${nameOf(shard.primary)} is not compared: ${messageOf(error)}.`);
    return "incomplete";
  }
}

function nodesAt(words: readonly string[], login: Access): Nodes {
  const address = words.length === 1 ? parseAddress(words[0]!) : undefined;
  if (address === undefined) throw new Error("the only argument is the HOST:PORT of a node");
  return new Nodes([address], login);
}

function nodesIn(directory: string, login: Access): Nodes {
  const layout = findLayout(directory);
  if (layout !== undefined) return new Nodes(placesOf(directory, layout), login);
  const file = readBoxFile(directory);
  if (typeof file !== "object")
    throw new Error(file ?? `there is no box or cluster in ${directory}; give --dir or HOST:PORT`);
  const own = leftNodes(directory);
  if (typeof own === "string") throw new Error(own);
  const { tls } = TlsOptions.extract(["--secret-file", file.secretFile]);
  return new Nodes(own.places, { tls, ...own.login });
}
