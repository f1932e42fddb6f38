/** Sends what replicas send, with random values, to a primary that takes writes meanwhile. */
import type { Prng } from "../../../src/base/prng.ts";
import { type Argument, encodeCommand } from "../../support/clients/resp-client.ts";
import type { TestServer } from "../../support/servers/server.ts";
import { expectAlive } from "./alive.ts";

const options = [
  ...["listening-port", "ip-address", "capa", "ack", "getack", "rdb-only", "rdb-filter-only"],
  ...["version", "ACK", "nothing"],
];
const values = [
  ...["0", "1", "-1", "65535", "65536", "eof", "psync2", "*", "", "a b", "x".repeat(300)],
  ...["9007199254740991", "9007199254740992", "9223372036854775807", "18446744073709551616"],
];

/** Sends `rounds` pipelines, each over a new connection. Every round the primary also writes. */
export async function attackAsReplicas(server: TestServer, prng: Prng, rounds: number) {
  const client = await server.connect();
  const info = String(await client.must("INFO", "replication"));
  const history = /master_replid:(\w+)/.exec(info)?.[1] ?? "";
  const next = (): Argument[] => {
    const offset = prng.chance(0.5) ? String(prng.below(2000)) : prng.pick(values);
    switch (prng.below(8)) {
      case 0:
        return ["PSYNC", prng.pick([history, history, "?", "0".repeat(40), ""]), offset];
      case 1:
        return prng.pick([["SYNC"], ["PING"], ["SET", "k", "v"], ["MULTI"], ["EXEC"], ["RESET"]]);
      case 2:
        return ["REPLCONF", prng.pick(options)];
      default:
        return ["REPLCONF", prng.pick(options), offset];
    }
  };
  for (let round = 0; round < rounds; round++) {
    const sent = Array.from({ length: 1 + prng.below(12) }, next);
    const attacker = await server.connect();
    attacker.send(Buffer.concat(sent.map(encodeCommand)));
    await client.must("SET", `k${round}`, "v".repeat(prng.below(500)));
    await client.must("WAIT", 1, 1);
    await expectAlive(server, () => `round ${round}: ${JSON.stringify(sent)}`);
    // Some replicas stay, and send more while the primary synchronizes them.
    if (prng.chance(0.5)) attacker.send(Buffer.concat([next(), next()].map(encodeCommand)));
    else attacker.close();
  }
  client.close();
}
