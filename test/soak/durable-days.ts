/**
 * The fault soak test for a durable site. It uses all faults and checks of `BadDays`, adds more faults, and requires
 * that no write is lost and that the history is linearizable.
 */

import { execFileSync } from "node:child_process";
import { readdirSync, readlinkSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Prng } from "../../src/base/prng.ts";
import { readDurableFacts } from "../../src/resp/durable-info.ts";
import { BadDays, calmDown, type Outcome, type SoakOptions } from "../servers/site/bad-days.ts";
import { type FaultName, faultNames } from "../servers/site/faults.ts";
import { install } from "../servers/site/scenarios.ts";
import { mayStrike, type Shape } from "../servers/site/shapes.ts";
import { elapse, randomMoment } from "../support/run/time.ts";
import { until } from "../support/servers/server.ts";
import { untilAccepted } from "../support/site/advice.ts";
import { type Expectation, lasting, passing } from "../support/site/expected-causes.ts";
import { ownersOf, replicasOf, type TestSite, type TestSiteOptions } from "../support/site/site.ts";
import type { BoxNode } from "../support/site/site-box.ts";
import { Verdicts } from "../support/site/verdicts.ts";
import type { Machine } from "../support/site/weather.ts";
import { connect } from "../support/workloads/confirmed-writes.ts";
import { LEDGER_ARGS, Ledger } from "../support/workloads/ledger.ts";
import { VerifiedLoad } from "../support/workloads/verified-load.ts";

const BOOT_MS_MAX = 700;
/** For the writes that are under way. */
const SETTLE_MS = 150;
const TORN_BYTES_MAX = 20_000;

/** Their nodes stop at the same moment, so that none has time to sync what another has sent. */
export async function stopNodes(machines: readonly Machine[]): Promise<void> {
  const nodes = machines.flatMap(({ box }) => box.nodes);
  const pids = await Promise.all(nodes.map((node) => node.pid()));
  for (const pid of pids) process.kill(pid, "SIGSTOP");
}

async function cutPower(machines: readonly Machine[]): Promise<void> {
  await stopNodes(machines);
  await Promise.all(machines.map((machine) => machine.losePower()));
}

/** These disks sync so fast that a cut at a random moment rarely finds unsynced sectors. This one nearly always does. */
async function cutDuringSync(
  { site }: BadDays,
  machines: readonly Machine[],
  random: Prng,
): Promise<void> {
  const [{ node }] = ownersOf(await site.untilServed());
  const client = await connect(node);
  // Zeros in a value must not be mistaken for sectors that were never written.
  const value = random.pick(["x", "x", "\0"]).repeat(random.below(TORN_BYTES_MAX));
  for (const machine of machines) machine.stallSyncs();
  client.call("SET", "torn", value).catch(() => {});
  await elapse(SETTLE_MS);
  await Promise.all(machines.map((machine) => machine.losePower()));
  client.close();
}

function emptyDisk({ box: { directory } }: Machine): void {
  for (const name of readdirSync(directory)) rmSync(join(directory, name), { recursive: true });
  execFileSync("sync", ["--file-system", directory]);
}

/** Each returns what `atoll status` must say, or "down" if no box runs. Afterwards the boxes start in any order. */
const moreFaults: Record<
  string,
  (days: BadDays, victim: Machine, random: Prng) => Promise<Expectation | "down">
> = {
  "power-all": async ({ machines }) => {
    await cutPower(machines);
    return "down";
  },
  "power-in-sync": async (days, victim, random) => {
    await cutDuringSync(days, [victim], random);
    await randomMoment(random, BOOT_MS_MAX);
    victim.box.start();
    return passing(victim);
  },
  "power-all-in-sync": async (days, _, random) => {
    await cutDuringSync(days, days.machines, random);
    return "down";
  },
  "power-all-two-back": async (days, victim) => {
    await cutPower(days.machines);
    for (const { box } of days.machines) if (box !== victim.box) box.start();
    await days.untilServed([victim]);
    return lasting(victim, "box-silent");
  },
  "empty-disk": async (_, victim, random) => {
    await cutPower([victim]);
    emptyDisk(victim);
    // The box may be back before a replica has taken over.
    await randomMoment(random, BOOT_MS_MAX);
    victim.box.start();
    return passing(victim, "box-emptied");
  },
  // The old primary does not learn of it. Until it is cut off, all clients only read, because a write would hold the reads behind it.
  "forced-failover": async (days) => {
    const states = await days.site.untilServed();
    const [owner] = ownersOf(states);
    const { node } = owner;
    const machine = days.machines[days.site.boxes.indexOf(node.box)];
    const [{ node: replica }] = replicasOf(states, owner);
    days.clients.isSpared = () => true;
    await elapse(SETTLE_MS);
    machine.cutOff();
    days.clients.isSpared = (box) => box === node.box;
    await replica.must("CLUSTER", "FAILOVER", "FORCE");
    await days.untilServed([machine]);
    days.clients.isSpared = () => false;
    return lasting(machine, "box-silent");
  },
  "power-all-one-empty": async ({ machines }, victim) => {
    await cutPower(machines);
    emptyDisk(victim);
    return "down";
  },
};

export const durableFaultNames = [...faultNames, ...Object.keys(moreFaults)];

/** Waits until all copies are current, since a second lost disk before that is beyond the promise. Then asks a primary. */
export async function whenRepaired<Result>(
  site: TestSite,
  hasMode: boolean,
  ask: (primary: BoxNode) => Result | Promise<Result>,
): Promise<Result> {
  let result: Result;
  let failure: unknown;
  const isAnswered = async (): Promise<boolean> => {
    try {
      const states = await site.untilCopied(true);
      const owners = ownersOf(states);
      for (const { node } of hasMode ? owners : []) {
        const facts = readDurableFacts(String(await node.must("INFO", "cluster")));
        const count = states.filter(({ id }) => facts?.currentIds.includes(id)).length;
        if (count < (owners.length === 1 ? Math.min(3, site.dataBoxCount) : 2))
          throw new Error(JSON.stringify(facts));
      }
      result = await ask(owners[0].node);
      return true;
    } catch (reason) {
      failure = reason;
      return false;
    }
  };
  await until(isAnswered, site.waitMs, () => `all copies (${failure})\n${site.history}`);
  return result!;
}

async function auditAll(
  site: TestSite,
  ledger: Ledger | undefined,
  hasMode: boolean,
  lost: number,
) {
  await ledger?.untilAllWork(site.waitMs);
  const problems = await whenRepaired(site, hasMode, (primary) => ledger?.audit(primary) ?? []);
  if (lost > 0) problems.push(`${lost} confirmed writes to the other lists are lost`);
  if (problems.length > 0) throw new Error([...problems, site.history].join("\n"));
}

async function checkStatus(days: BadDays, shows: Expectation | "down"): Promise<string> {
  const { site, machines, status } = days;
  if (shows === "down") return status.expectOutline(machines[0], /^1 down \S/);
  using said = new Verdicts(site);
  const spared = machines.find((each) => !shows.machines.includes(each)) ?? machines[0];
  const mayStop = shows.machines.some((each) => days.mayStopWithout(each));
  const verdict = await status.expectCause(spared, shows, mayStop);
  status.checkNodes(said, shows);
  return verdict;
}

async function strike(days: BadDays, name: string, random: Prng): Promise<Outcome> {
  const { site, machines } = days;
  if (!(name in moreFaults)) {
    // The long ones test the verdict.
    const lastsMs = random.chance(0.2) ? 4000 : random.below(1000);
    return days.strike(name as FaultName, { lastsMs });
  }
  const [{ node }] = ownersOf(await site.untilServed());
  const candidates = [...machines, machines[site.boxes.indexOf(node.box)]];
  const victim = random.pick(
    candidates.filter((each) => mayStrike(days.shape, name, machines.indexOf(each))),
  );
  for (const box of site.boxes)
    box.output += `>> ${new Date().toISOString()} ${name}, victim ${victim.box.name}\n`;
  const struckMs = performance.now();
  const shows = await moreFaults[name](days, victim, random);
  const askedMs = performance.now();
  const status = days.checksStatus ? await checkStatus(days, shows) : undefined;
  // The time for which the check has kept all boxes off is not the site's outage.
  const heldMs = shows === "down" ? performance.now() - askedMs : 0;
  const boots = site.boxes.map(async (box) => {
    await randomMoment(random, BOOT_MS_MAX);
    if (!box.isRunning) box.start();
  });
  await Promise.all(boots);
  return {
    ...(await days.recover()),
    outageMs: days.clients.outageMs(struckMs) - heldMs,
    cut: undefined,
    status,
  };
}

export interface DurableOptions extends Omit<SoakOptions, "names"> {
  readonly names: readonly string[];
  /** The ledger needs one shard. With several, only the appending clients audit their writes. */
  readonly shards?: number;
  /** Default: three boxes. `names` must not contain the faults that it leaves out. */
  readonly shape?: Shape;
  /** If false, the same run strikes a usual site of one shard, and must find losses. */
  readonly hasMode: boolean;
}

/** Returns the number of breaches. */
export async function soakDurableSite(options: DurableOptions): Promise<number> {
  const { seed, count, names, shards = 1, hasMode, keepsGoing, signal, print } = options;
  const args = ["--shards", `${shards}`, ...LEDGER_ARGS];
  // Even the safest settings without the mode must lose writes.
  if (!hasMode) args.push("--appendfsync", "always");
  const random = new Prng(seed);
  const startedMs = performance.now();
  const seconds = (milliseconds: number): string => `${(milliseconds / 1000).toFixed(1)} s`;
  const age = (): string => seconds(performance.now() - startedMs);
  const deck: string[] = [];
  let number = 0;
  let breaches = 0;
  let verdicts = 0;
  let longestMs = 0;
  const isOver = () => number >= count || signal?.aborted || (breaches > 0 && !keepsGoing);
  while (!isOver()) {
    await using days = await BadDays.create(
      random.uint32(),
      { ...options.site, args },
      options.shape,
    );
    const { site } = days;
    for (const machine of days.machines) machine.tornLogs = options.tornLogs;
    await days.found();
    if (!hasMode) await untilAccepted(site.box(0), "durable", "--off", "--yes");
    const waitMs = Number(options.site.nodeTimeoutMs ?? 1000) + 2000;
    await using ledger = shards === 1 ? new Ledger(site, waitMs, hasMode) : undefined;
    if (ledger !== undefined) ledger.isSpared = (box) => days.clients.isSpared(box);
    await ledger?.untilAllWork(site.waitMs);
    await whenRepaired(site, hasMode, () => {});
    days.checksStatus = options.verifies === true;
    await using load = options.verifies ? new VerifiedLoad(days.site, seed) : undefined;
    let name = "";
    const check = async ({ lost, outageMs, cut, status }: Outcome): Promise<void> => {
      await auditAll(site, ledger, hasMode, lost);
      await load?.verify();
      days.checkMemory();
      longestMs = Math.max(longestMs, outageMs);
      if (cut) verdicts++;
      const head = `${String(number).padStart(4)} ${age().padStart(8)}  ${name.padEnd(21)}`;
      const verdict = cut ? `; said healthy, so ${cut} lost power` : "";
      print(
        `${head}served after ${seconds(outageMs)}${status ? `, status ${status}` : ""}${days.takeMemoryFigures()}${verdict}`,
      );
    };
    try {
      while (!isOver()) {
        if (deck.length === 0) deck.push(...names);
        [name] = deck.splice(random.below(deck.length), 1);
        number++;
        await calmDown(number, options.calmMs);
        await check(await strike(days, name, random));
        name = "(afterwards)";
        if (random.chance(0.1)) await check(await days.strikeWhenHealthy());
      }
    } catch (reason) {
      breaches++;
      print(`BREACH at fault ${number}, ${name}: ${reason}`);
    }
    for (const [way, { confirmed, refused, unknown, read }] of Object.entries(ledger?.counts ?? {}))
      print(
        `${way}: ${confirmed} writes confirmed, ${refused} refused, ${unknown} unanswered; ${read} reads`,
      );
  }
  print(
    `seed ${seed}: ${number} faults and ${verdicts} tested verdicts in ${age()}; ` +
      `longest outage ${seconds(longestMs)}; ${breaches} breaches`,
  );
  return breaches;
}

/** Upgrades box by box under load. After each box all lose power, and then one. Throws if anything confirmed is lost. */
export async function upgradeDurableSite(
  options: TestSiteOptions & { readonly executable: string },
  next: string,
  { seed, print }: Pick<SoakOptions, "seed" | "print">,
): Promise<void> {
  const random = new Prng(seed);
  await using days = await BadDays.create(seed, {
    ...options,
    args: ["--durable", ...LEDGER_ARGS],
  });
  const { site } = days;
  for (const box of site.boxes) {
    box.program = `${site.program}-${box.name}`;
    install(box, options.executable);
  }
  await days.found();
  await using ledger = new Ledger(site, Number(options.nodeTimeoutMs ?? 1000) + 2000);
  const check = async (step: string, { lost }: Pick<Outcome, "lost">): Promise<void> => {
    await auditAll(site, ledger, true, lost);
    print(`${step}: nothing is lost`);
  };
  await check("founded", { lost: 0 });
  for (const box of site.boxes) {
    install(box, next);
    await box.must("restart");
    // The name of a file that was replaced ends with "(deleted)".
    const running = readlinkSync(`/proc/${await box.nodes[0].pid()}/exe`);
    if (running !== box.program) throw new Error(`${box.name} still runs ${running}`);
    await check(`${box.name} is upgraded`, await days.recover());
    for (const name of ["power-all", "power-all-two-back", "power"])
      await check(`  ${name}`, await strike(days, name, random));
  }
}
