import { expect, test } from "bun:test";
import { PASSWORD, SETTLE_MS, TestGroup } from "../../support/sentinel/processes.ts";
import { until } from "../../support/servers/server.ts";
import { entriesOf, PREFIX, TestUplink } from "../../support/tools/uplink.ts";
import { Rig } from "./ends-rig.ts";

test(
  "a site under Sentinel keeps sending after its primary has died, and a sentinel is no site",
  () =>
    TestGroup.run({ servers: ["atoll", "atoll"], sentinels: ["atoll", "atoll"] }, async (group) => {
      await using rig = new Rig();
      const centre = await rig.server();
      for (const login of [[], ["-a", PASSWORD]]) {
        const { site } = rig.ends(group.sentinels[0].port, centre.port, ...login);
        await site.primaries[0].open();
        expect(site.problem.code).toBe("source-is-sentinel");
        site.close();
      }
      const old = await group.untilSettled();
      const uplink = new TestUplink(old.port, `redis://127.0.0.1:${centre.port}`, ["-a", PASSWORD]);
      rig.defer(() => uplink.kill());
      const arrived = async () =>
        (await entriesOf(centre.must, `${PREFIX}r:1`)).map(([, words]) => words);
      const send = async (server, value: string) => {
        await server.must("XADD", "r:1", "*", "v", value);
        await until(
          async () => (await arrived()).includes(`v ${value}`),
          SETTLE_MS,
          () => uplink.log,
        );
      };
      await send(old, "before");
      await group.store("replicated");
      await old.kill();
      await send(await group.untilSettled([old]), "after");
      expect(await arrived()).toEqual(["v before", "v after"]);
    }),
  3 * SETTLE_MS,
);
