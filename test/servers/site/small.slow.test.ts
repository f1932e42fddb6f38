/** A site of real boxes begins with one, grows to three, and carries on with the last. The simulator has the faults. */
import { expect, test } from "bun:test";
import { advised } from "../../support/health/remedies.ts";
import { follow, untilAccepted, untilCause, untilOutput } from "../../support/site/advice.ts";
import { SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { halveLastFile } from "./faults.ts";
import { untilStatus } from "./scenarios.ts";

test(
  "a site keeps its data and users from its first box to its last",
  async () => {
    await using site = await TestSite.create({ isAsynchronous: true });
    const [first, second, third] = site.boxes;
    for (const box of site.boxes) box.args = box.args.with(1, first.name);
    first.start();
    await untilStatus(first, /run atoll found/);
    expect(await first.must("found")).toContain("has the only copy of the data");
    expect((await first.run("found")).code).toBe(1);
    expect(await untilAccepted(first, "status", "--strict")).toMatch(/^healthy: small by choice/m);
    const [node] = first.nodes;
    expect(String(await node.must("CLUSTER", "SLOTS"))).toContain(first.host);
    await node.must("SET", "a", "1");
    await node.must("ACL", "SETUSER", "sensor", "on", ">secret", "+get", "~*");

    second.start();
    await site.untilHealthy();
    await first.must("restart");
    await site.untilHealthy();
    expect(first.history).not.toContain("Asking replica");

    // A power failure takes the last writes from the first box. It keeps its primary, and the second saves them.
    await node.must("SET", "unsynced", "x".repeat(10_000));
    await node.must("WAIT", 1, 0);
    await first.kill();
    halveLastFile(node);
    first.start();
    await untilStatus(second, /^Note [^\n]*has saved writes [^\n]*set-aside.*^healthy/ms);
    expect(await node.must("EXISTS", "unsynced")).toBe(0);

    third.start();
    await untilStatus(second, /would survive the loss of any one box/);
    await Promise.all([third.losePower(), first.losePower()]);
    await untilCause(second.nodes[0], "box-minority");
    const offer = await untilOutput(second, ["recover"], ({ text }) => text.includes("--alone"));
    const [command] = advised("carry-on-alone", offer.text);
    const recovery = await second.run(...command.split(" ").slice(1), "--yes");
    expect(recovery.text).toMatch(/would still be a majority.*list a running box.*\nat risk: /s);
    expect(recovery.code).toBe(2);

    // Nobody has chosen a site of one box yet, whatever restarts in between.
    await second.losePower();
    second.start();
    await untilStatus(second, /^at risk: the site has lost a box that has not been replaced$/m);
    const [accept] = advised("accept-size", recovery.text);
    await follow(second, accept, "--dry-run");
    expect((await second.run("reshape", "--boxes", "2")).text).toContain("with data is 1");
    expect((await second.run("status", "--strict")).text).toContain(accept);
    await follow(second, accept);
    await second.losePower();
    second.start();
    expect(await untilAccepted(second, "status", "--strict")).toMatch(/^healthy: small by choice/m);
    await site.untilServed();
    expect(await second.nodes[0].must("INCR", "a")).toBe(2);
    expect(String(await second.nodes[0].must("ACL", "USERS"))).toContain("sensor");
  },
  SITE_TIMEOUT_MS,
);
