/** Takes locks with the commands and conclusions of Redisson in its Sentinel mode. */
import type { RespClient } from "../clients/resp-client.ts";

const script = "return redis.call('SET', KEYS[1], 1, 'NX', 'PX', 600000) and 1 or 0";

export class LockClient {
  /** The client keeps this reply to INFO until the number of confirmations differs from its count of replicas. */
  private info: string | undefined;

  constructor(private readonly client: RespClient) {}

  async lock(name: string, timeoutMs: number): Promise<string> {
    const { client } = this;
    if (this.info === undefined) {
      await client.must("WAIT", 0, 0);
      await client.must("WAITAOF", 0, 0, 0);
      this.info = String(await client.must("INFO", "ALL"));
    }
    const wanted = Number(/^connected_slaves:(\d+)/m.exec(this.info)?.[1]);
    const wait = this.info.includes("aof_enabled:1") ? "WAITAOF 1" : "WAIT";
    const confirmation = wanted > 0 ? `${wait} ${wanted} ${timeoutMs}\r\n` : "";
    client.send(`EVAL "${script}" 1 ${name}\r\n${confirmation}`);
    const isTaken = (await client.next()) === 1;
    const confirmed = wanted > 0 ? [await client.next()].flat().at(-1) : 0;
    if (confirmed !== wanted) this.info = undefined;
    if (wanted > 0 && confirmed === 0) return "unconfirmed";
    return isTaken ? `granted with ${confirmed} of ${wanted}` : "refused";
  }
}
