/** Today's server and uplink continue from the marks that an earlier release left at a site and at its centre. */
import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fieldsOf } from "../../support/engine/streams.ts";
import { testWithRedis } from "../../support/servers/oracle.ts";
import { type ServerOptions, startServer, until } from "../../support/servers/server.ts";
import { PREFIX, TestUplink } from "../../support/tools/uplink.ts";
import { forwardedOf } from "./contents.ts";
import { Fixture, RELEASES } from "./fixture.ts";

async function start(stack: AsyncDisposableStack, options: ServerOptions) {
  const server = stack.adopt(await startServer(options), (it) => it.stop());
  return { port: server.port, client: stack.adopt(await server.connect(), (it) => it.close()) };
}

for (const release of RELEASES) {
  const fixture = await Fixture.read(release);
  if (fixture.expected.uplink === undefined) continue;
  const { backlog, data } = fixture.expected.uplink;

  const open = async (stack: AsyncDisposableStack, folder: string) => {
    const directory = mkdtempSync(join(tmpdir(), "atoll-formats-"));
    stack.defer(() => rmSync(directory, { recursive: true, force: true }));
    await fixture.unpack(folder, directory);
    return { directory, ...(await start(stack, { directory })) };
  };

  test(`the uplink sends exactly the backlog that release ${release} left`, async () => {
    await using stack = new AsyncDisposableStack();
    const site = await open(stack, "uplink-site");
    const centre = await open(stack, "uplink-centre");
    const uplink = new TestUplink(site.port, `redis://127.0.0.1:${centre.port}`);
    stack.defer(async () => void (await uplink.kill()));
    await until(
      () => uplink.status?.sent >= backlog,
      30_000,
      () => uplink.log,
    );
    const status = await uplink.untilReported({ state: "current", keys: 3, waiting: 0 });
    expect(await forwardedOf(centre.client, PREFIX)).toEqual(data);
    expect(status).toMatchObject({ sent: backlog, lost: 0 });
    for (const key of ["r:counted", "r:timed"])
      expect(await site.client.must("XINFO", "GROUPS", key)).toEqual([]);
  });

  testWithRedis(
    `once the group of release ${release} is saved again, Redis loads it at 0-0`,
    async () => {
      await using stack = new AsyncDisposableStack();
      const site = await open(stack, "uplink-site");
      // Redis 7.0 has no time series.
      await site.client.must("DEL", "r:series");
      await site.client.must("SAVE");
      const redis = await start(stack, { real: true, directory: site.directory });
      const groups = await redis.client.must("XINFO", "GROUPS", "r:counted");
      expect(groups.map(fieldsOf)).toMatchObject([
        { name: `atoll-uplink:${PREFIX}`, consumers: 1, "last-delivered-id": "0-0" },
      ]);
    },
  );
}
