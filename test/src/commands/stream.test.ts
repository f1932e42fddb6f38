/** Compares the rows of the stream commands with Redis 8.8. */
import { expect } from "bun:test";
import type { RespClient } from "../../support/clients/resp-client.ts";
import { testWithLater } from "../../support/servers/later-servers.ts";
import { startServer } from "../../support/servers/server.ts";

/** Returns COMMAND INFO without notes, and the tokens and types of the syntax in their order. */
async function factsOf(client: RespClient, name: string) {
  const info = JSON.stringify(await client.must("COMMAND", "INFO", name));
  const docs = JSON.stringify(await client.must("COMMAND", "DOCS", name));
  return [
    info.replace(/"notes","[^"]*"/g, ""),
    docs.match(/"(token|type)","(?!pure-token)[^"]+"/g),
  ];
}

testWithLater(["redis8"], "COMMAND has the stream commands of Redis 8.8", async () => {
  const servers = await Promise.all([startServer(), startServer({ real: "redis8" })]);
  try {
    const [ours, theirs] = await Promise.all([servers[0].connect(), servers[1].connect()]);
    const list = async (client: RespClient) =>
      ((await client.must("COMMAND", "LIST", "FILTERBY", "ACLCAT", "stream")) as string[]).sort();
    expect(await list(ours)).toEqual(await list(theirs));
    const later =
      "xackdel xadd xcfgset xdelex xidmprecord xinfo|consumers xinfo|stream xnack xread xreadgroup xtrim";
    for (const name of later.split(" ")) {
      const [info, syntax] = await factsOf(theirs, name);
      // Only Atoll has this option.
      if (name === "xinfo|stream") syntax.push('"token","BRIEF"');
      expect(await factsOf(ours, name)).toEqual([info, syntax]);
    }
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
});
