/** The keys of XADD IDMPAUTO equal those of Redis 8.8, and the state of streams moves in both directions. */
import { expect } from "bun:test";
import { testWithLater } from "../../../support/servers/later-servers.ts";
import { startServer } from "../../../support/servers/server.ts";

/** The hash has another method from 9, 17, 129 and 241 bytes on, and blocks of 1024. A pair has 8 bytes more. */
const lengths = [0, 1, 8, 9, 24, 25, 57, 89, 120, 121, 152, 232, 233, 1016, 1017, 3000];

testWithLater(["redis8"], "each server recognizes the messages of the other", async () => {
  const args = ["--stream-idmp-duration", "5000", "--stream-idmp-maxsize", "77"];
  const servers = await Promise.all([startServer({ args }), startServer({ real: "redis8", args })]);
  try {
    const clients = await Promise.all(servers.map((server) => server.connect()));
    const adds = lengths.map((length) => {
      const text = Array.from({ length }, (_, i) => String.fromCharCode(33 + ((i * i) % 89))).join(
        "",
      );
      return [
        "XADD",
        "s",
        "IDMPAUTO",
        "p",
        "*",
        text.slice(0, length >> 2),
        text.slice(length >> 2),
        "f",
        "v",
      ];
    });
    for (const [source, target] of [clients, clients.toReversed()]) {
      await source!.must("DEL", "s");
      const ids = await source!.pipeline(adds);
      await source!.must("XGROUP", "CREATE", "s", "g", "0");
      await source!.must("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">");
      await source!.must("XNACK", "s", "g", "FAIL", "IDS", "1", String(ids[3]));
      const port = servers[clients.indexOf(target!)]!.port;
      await source!.must("MIGRATE", "127.0.0.1", port, "s", "0", "60000", "COPY", "REPLACE");
      const info = String(await source!.must("XINFO", "STREAM", "s", "FULL"));
      expect(info).toContain("idmp-duration,5000,idmp-maxsize,77");
      expect(String(await target!.must("XINFO", "STREAM", "s", "FULL"))).toBe(info);
      expect(await target!.pipeline(adds)).toEqual(ids);
    }
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
});
