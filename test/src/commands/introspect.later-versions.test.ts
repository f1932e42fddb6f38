/** Compares with Valkey the rows that redis-server 7.0 has in another form, or not at all. */
import { expect } from "bun:test";
import type { RespClient } from "../../support/clients/resp-client.ts";
import { extendedLater } from "../../support/samples/extended-later.ts";
import { testWithLater } from "../../support/servers/later-servers.ts";
import { startServer } from "../../support/servers/server.ts";

const added = [
  "client|capa",
  "client|import-source",
  "cluster|flushslot",
  "clusterscan",
  "waitaof",
];

/** Returns name, arity, flags, keys and categories, and the tokens of the syntax. */
async function factsOf(client: RespClient, name: string) {
  const [row = []] = (await client.must("COMMAND", "INFO", name)) as unknown[][];
  let info = JSON.stringify(row.slice(0, 7));
  // The category would take WAIT from stored users with `-@blocking`.
  if (name.startsWith("wait")) info = info.replace(/"blocking"|"@blocking",/g, "");
  const docs = JSON.stringify(await client.must("COMMAND", "DOCS", name));
  const tokens = new Set(docs.match(/(?<="token",")[^"]+/g));
  // Valkey takes this type in CLIENT LIST, too, but does not name it.
  tokens.delete("PRIMARY");
  return { info, tokens: [...tokens].sort() };
}

testWithLater(["valkey9"], "COMMAND INFO and the options in COMMAND DOCS", async () => {
  const servers = await Promise.all([startServer(), startServer({ real: "valkey9" })]);
  try {
    const [ours, theirs] = await Promise.all([servers[0].connect(), servers[1].connect()]);
    for (const name of [...extendedLater, ...added]) {
      expect(await factsOf(ours, name)).toEqual(await factsOf(theirs, name));
    }
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
});
