/** Real boxes find each other, and become one cluster. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Prng } from "../../../src/base/prng.ts";
import { withoutDetach } from "../../../src/box/detach.ts";
import { RespClient } from "../../support/clients/resp-client.ts";
import { testWithNetwork } from "../../support/faults/network.ts";
import { orSoak } from "../../support/run/effort.ts";
import { testSeed } from "../../support/run/seed.ts";
import { randomMoment } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { SECRET_FILE, type TestBox } from "../../support/site/site-box.ts";
import { inAnyOrder, interruptFounding, untilStatus } from "./scenarios.ts";

function untilSaid(box: TestBox, text: string): Promise<void> {
  return until(
    () => box.output.includes(text),
    60_000,
    () => `"${text}" in\n${box.history}`,
  );
}

test.each(orSoak([2], [0, 1, 2, 3]))(
  "any order, and kill -9 during the founding (%d)",
  async (run) => {
    const random = new Prng(testSeed + run);
    await using site = await TestSite.create();
    for (const box of inAnyOrder(site.boxes, random)) {
      await randomMoment(random, 700);
      box.start();
    }
    for (let kills = 0; kills < run; kills++) await interruptFounding(site, random);
    const states = await site.untilHealthy();
    expect([ownersOf(states).length, states.length]).toEqual([3, 6]);
  },
  SITE_TIMEOUT_MS,
);

testWithNetwork(
  "the commands of the README",
  async () => {
    const readme = readFileSync(join(import.meta.dir, "../../../README.md"), "utf8");
    const [, file, options, command] =
      /^atoll secret > (\S+).*\natoll up ([^#\n]+).*\natoll (\w+)/m.exec(readme)!;
    await using site = await TestSite.create();
    const secret = await site.box(0).must("secret");
    for (const [index, box] of site.boxes.entries()) {
      site.network!.addAddress(index, `192.0.2.${10 + index}/24`);
      await Bun.write(join(box.setup.home, file!), secret);
      // The test watches the process of each box, so that must stay in the foreground.
      box.args = withoutDetach(options!.trim().split(" "));
    }
    const [first, second, third] = site.boxes as [TestBox, TestBox, TestBox];
    first.start();
    await untilSaid(first, `run atoll ${command}`);
    expect(await first.must(command!)).toContain("atoll secret --password");
    second.start();
    third.start();
    await untilStatus(third, /would survive the loss of any one box/);
    const states = await site.untilHealthy();
    expect(new Set(states[0]!.view.map(({ host }) => host))).toEqual(
      new Set(["192.0.2.10", "192.0.2.11", "192.0.2.12"]),
    );

    const stranger = await RespClient.connect({ host: first.host, port: 7000 });
    expect(String(await stranger.call("GET", "key"))).toContain("NOAUTH");
    stranger.close();
    await untilSaid(first, "atoll secret --password");
    const password = (await second.must("secret", "--password", SECRET_FILE)).trim();
    const cli = (...words: string[]) =>
      second.must(
        "cli",
        "-c",
        "-h",
        "192.0.2.12",
        "-p",
        "7000",
        "--no-auth-warning",
        "-a",
        password,
        ...words,
      );
    for (const key of ["a", "b", "c"]) expect(await cli("SET", key, "1")).toContain("OK");
    await untilStatus(third, /nothing to do/);
    const shown = [
      first.history,
      readFileSync(`/proc/${first.pid}/cmdline`),
      await cli("CONFIG", "GET", "*"),
    ].join();
    expect(shown).not.toContain(secret.trim());
  },
  SITE_TIMEOUT_MS,
);

test(
  "boxes name the one that they wait for, and a box with another secret or site changes nothing",
  async () => {
    await using site = await TestSite.create({ boxes: 6, args: ["--shards", "1"] });
    const ours = site.boxes.slice(0, 3);
    const theirs = site.boxes.slice(3);
    const listOf = (boxes: readonly TestBox[]): string => boxes.map(({ name }) => name).join();
    const stray = site.box(3);
    for (const box of ours.slice(0, 2)) box.start();
    await untilSaid(site.box(0), `2 of 3 boxes; ${site.box(2).name} refuses the connection`);
    site.box(2).start();
    await site.untilHealthy();

    stray.writeSecrets(site.newSecret());
    stray.start();
    await untilSaid(stray, "has another secret");
    expect(stray.nodes).toEqual([]);
    await stray.kill();

    stray.writeSecrets(site.secret);
    for (const box of theirs) {
      box.args = box.args.with(1, listOf(theirs));
      box.start();
    }
    const before = await site.untilOutlook(/^healthy/);
    // The list of the other site is copied to a box by mistake, and an operator introduces the nodes.
    await stray.kill();
    stray.args = stray.args.with(1, listOf([...ours, ...theirs]));
    stray.start();
    await site.untilOutlook(/^healthy/);
    await ours[0]!.nodes[0]!.must("CLUSTER", "MEET", stray.host, site.port);
    const after = await site.until((states) =>
      states.length === 6 && states.every(({ view }) => view.length === 3)
        ? undefined
        : "a handshake runs",
    );
    const known = (states: typeof after) =>
      states.map(({ view }) => view.map(({ id }) => id).sort());
    expect(known(after)).toEqual(known(before));
  },
  SITE_TIMEOUT_MS,
);
