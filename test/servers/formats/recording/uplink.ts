/** Records a site and its centre after the uplink has run. Each key of the site has a backlog that was not sent. */

import type { RespClient } from "../../../support/clients/resp-client.ts";
import { freePort } from "../../../support/run/ports.ts";
import { startServer, until } from "../../../support/servers/server.ts";
import { PREFIX } from "../../../support/tools/uplink.ts";
import { forwardedOf } from "../contents.ts";
import { executable, newFolder } from "./release.ts";

export async function recordUplink() {
  await using stack = new AsyncDisposableStack();
  const start = async (name: string) => {
    const port = freePort();
    const command = [executable, "server", "--port", `${port}`];
    const server = await startServer({ directory: newFolder(name), port, command });
    stack.defer(async () => void (await server.signal("SIGTERM")));
    const client = stack.adopt(await server.connect(), (it) => it.close());
    return { client, address: `127.0.0.1:${port}` };
  };
  const site = await start("uplink-site");
  const centre = await start("uplink-centre");
  const hasArrived = async () =>
    Bun.deepEquals(await forwardedOf(centre.client, PREFIX), await forwardedOf(site.client));

  await write(site.client, 1);
  const options = ["--keys", "r:*", "--prefix", PREFIX, "--interval", "20ms"];
  const tool = Bun.spawn([
    executable,
    "uplink",
    site.address,
    `redis://${centre.address}`,
    ...options,
  ]);
  try {
    await until(hasArrived, 60_000);
    await write(site.client, 11);
    await until(hasArrived, 60_000);
  } finally {
    tool.kill("SIGTERM");
    await tool.exited;
  }
  const backlog = await write(site.client, 21);
  return { backlog, data: await forwardedOf(site.client) };
}

/** Adds ten items to each key, and one late sample among the earlier ones. Returns how many items that makes. */
async function write(client: RespClient, first: number): Promise<number> {
  for (let number = first; number < first + 10; number++) {
    await client.must("XADD", "r:counted", `${number}-0`, "n", number);
    await client.must("XADD", "r:timed", "*", "n", number);
    await client.must("TS.ADD", "r:series", number * 1000, number, "LABELS", "room", "hall");
  }
  await client.must("TS.ADD", "r:series", first * 500, -1);
  return 31;
}
