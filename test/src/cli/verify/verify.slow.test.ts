/** The comparison of copies with real processes: in a durable shard that is made by hand, and in a site. */

import { afterEach, beforeEach, describe, expect, test } from "bun:test";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { readingOf } from "../../../../src/cli/up/probe.ts";
import { summarize } from "../../../../src/cli/up/summary.ts";
import { readComparison } from "../../../../src/resp/comparison-info.ts";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { durable, folderOf, logOf, untilWhole } from "../../../support/cluster/durable.ts";
import { flipInMemory } from "../../../support/faults/flip-in-memory.ts";
import { advised } from "../../../support/health/remedies.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { atollCommand, until } from "../../../support/servers/server.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../../support/site/site.ts";
import { untilTool } from "../../../support/tools/status.ts";

const VALUE = "a value that stands nowhere else";

describe("a durable shard", () => {
  let cluster: TestCluster;
  let primary: ClusterMember;
  let replicas: ClusterMember[];

  beforeEach(async () => {
    cluster = await TestCluster.start({
      kinds: ["atoll", "atoll", "atoll"],
      args: durable,
      nodeTimeoutMs: scaled(20_000),
    });
    await cluster.form(1);
    primary = await untilWhole(cluster);
    replicas = cluster.members.filter((member) => member !== primary);
    await primary.must("SET", "photo\n", VALUE);
    await primary.must("WAIT", 2, 0);
  });
  afterEach(() => cluster.stop());

  const nameOf = ({ port }) => `127.0.0.1:${port}`;
  const comparisonStatus = async () => readComparison(await primary.must("INFO", "verification"));
  const photoOf = (member) => member.must("READONLY").then(() => member.must("GET", "photo\n"));

  async function verify(...words) {
    const child = Bun.spawn([...atollCommand(), "verify", nameOf(primary), ...words], {
      stderr: "pipe",
    });
    const texts = await Promise.all([child.stdout.text(), child.stderr.text()]);
    return { code: await child.exited, text: texts.join("") };
  }

  async function expectVerify(words, code, ...texts) {
    const run = await verify(...words);
    for (const text of texts) expect(run.text).toContain(text);
    expect(run.code, run.text).toBe(code);
    return run.text;
  }

  test("a replica with a changed bit gets one copy a day, also across its restart", async () => {
    const [replica] = replicas;
    await flipInMemory(replica.running.pid, VALUE);
    await expectVerify([], 0, '"photo\\n" in database 0', `${nameOf(replica)} is in the minority`);
    expect(await photoOf(replica)).toBe(VALUE);
    expect(existsSync(`${folderOf(replica)}.replaced`)).toBe(true);

    await until(() => replica.nodesConf.includes("repairedAt"));
    await replica.kill();
    await replica.start();
    await cluster.untilInSync();
    await flipInMemory(replica.running.pid, VALUE);
    await expectVerify([], 1, "Nothing was overwritten", `--keep ${nameOf(primary)}`);
    await expectVerify(["--keep", nameOf(primary)], 1, "not confirmed");
    expect(await photoOf(replica)).not.toBe(VALUE);
    expect(await expectVerify(["--keep", nameOf(primary), "--yes"], 0)).not.toContain("Damage");
    expect(await photoOf(replica)).toBe(VALUE);
  }, 180_000);

  test("a primary with a changed bit overwrites nothing, and takes the version that the operator keeps", async () => {
    await expectVerify(["--keep", nameOf(primary), "--yes"], 1, "found no difference");
    await flipInMemory(primary.running.pid, VALUE);
    await expectVerify([], 1, "Nothing was overwritten");
    for (const member of cluster.members)
      await member.must(..."ACL SETUSER narrow on >secret ~a* +@all".split(" "));
    await expectVerify(["--user", "narrow", "-a", "secret"], 1, "cannot be listed");
    expect(String(await replicas[0].call("CLUSTER", "VERIFY", "COPY", replicas[1].id))).toContain(
      "not a connected",
    );
    await until(() => replicas[1].nodesConf.includes("dataDisputed"));
    const status = readingOf(await primary.must("INFO"), await primary.must("CLUSTER", "INFO"));
    expect(summarize({}, [status]).isOk).toBe(false);
    // This makes one replica a clone of the damaged primary.
    await replicas[0].must("CLUSTER", "VERIFY", "COPY", primary.id);
    await cluster.untilInSync();
    await expectVerify(["--keep", nameOf(replicas[0]), "--yes"], 1, "reloaded its data");
    await expectVerify([], 1, "Nothing was overwritten");
    await expectVerify(["--keep", nameOf(replicas[1]), "--yes"], 0, "becomes the primary");
    for (const member of cluster.members) expect(await photoOf(member)).toBe(VALUE);
  }, 180_000);

  test("damaged files are rewritten from memory, and a repair that fails is reported", async () => {
    const [replica] = replicas;
    await replica.kill();
    await replica.start();
    await cluster.untilInSync();
    writeFileSync(logOf(primary), "!", { flag: "r+" });
    writeFileSync(logOf(replica), "!", { flag: "r+" });
    const obstacle = `${folderOf(primary)}/appendonly.aof.manifest.tmp`;
    mkdirSync(obstacle);
    await expectVerify(
      [],
      1,
      "incr.aof does not match its checksum",
      `${nameOf(primary)} are still damaged`,
      `${nameOf(replica)} are intact`,
    );
    rmSync(obstacle, { recursive: true });
    await expectVerify([], 0, "repaired from memory");
    expect(readFileSync(logOf(primary), "latin1")).not.toStartWith("!");
  }, 180_000);

  test("a comparison writes nothing, gives way to a save, and says who was left out", async () => {
    await primary.must("WAITAOF", 1, 2, 0);
    await expectVerify([], 0);
    const files = () => cluster.members.map((member) => readFileSync(logOf(member), "latin1"));
    const before = files();
    await expectVerify([], 0, "The data is the same", "are intact");
    expect(files()).toEqual(before);

    await primary.must("CONFIG", "SET", "rdb-key-save-delay", 600_000_000);
    const offset = async () => (await primary.must("ROLE"))[1];
    const start = await offset();
    await primary.must("CLUSTER", "VERIFY", "DATA");
    await until(async () => (await offset()) > start + 2048);
    // Both commands must run in one turn, or the comparison could finish between them.
    const client = await primary.running.connect();
    const replies = await client.pipeline([["CONFIG", "SET", "rdb-key-save-delay", 0], ["BGSAVE"]]);
    client.close();
    expect(replies).toEqual(["OK", "Background saving started"]);
    await until(async () => !(await comparisonStatus()).isRunning);
    expect((await comparisonStatus()).failure).toContain("saving");

    await replicas[0].must("CONFIG", "SET", "cluster-compare-data", "no");
    await expectVerify(
      [],
      2,
      `${nameOf(replicas[0])} is not compared: cluster-compare-data is off`,
    );
  }, 180_000);
});

test(
  "a site whose primary differs on purpose is at risk until the operator keeps a version",
  async () => {
    await using site = await TestSite.create({ args: ["--shards", "1"] });
    await site.found();
    const [{ node }] = ownersOf(await site.untilHealthy());
    const box = site.box(1);
    const untilStatus = (pattern) =>
      untilTool(
        async () => pattern.test((await box.run("status")).text),
        60_000,
        () => site.history,
      );
    await node.must(
      "EVAL",
      "redis.set_repl(redis.REPL_NONE) redis.call('SET', KEYS[1], 1)",
      1,
      "own",
    );
    const { code, text } = await box.run("verify");
    expect(text).toContain('"own" in database 0');
    expect(code).toBe(1);
    await untilStatus(/at risk.* do not all have the same data; run atoll verify/i);
    const [command] = advised("run-verify", (await box.run("status")).text);
    const again = await box.run(...command.split(" ").slice(1));
    await box.must("verify", "--keep", /--keep (\S+)/.exec(again.text)[1], "--yes");
    await site.untilHealthy();
    await untilStatus(/Copies +3 nodes compared at 2.* UTC; no difference/);
    for (const member of site.members) expect(await member.must("DBSIZE")).toBe(1);

    // Repeated damage marks a disk as bad. An ordinary save may repair the file before the check sees it.
    const [, directory] = await node.must("CONFIG", "GET", "dir");
    await until(async () => {
      writeFileSync(`${directory}/nodes.conf`, "!", { flag: "r+" });
      return (await box.run("verify")).text.includes("keeps damaging files");
    }, 120_000);
    await untilStatus(/at risk.* has a disk that keeps damaging files/i);
  },
  SITE_TIMEOUT_MS,
);
