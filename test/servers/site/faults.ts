/** The faults of `bad-days.ts`. Each strikes one box, so two good boxes remain. */

import {
  closeSync,
  existsSync,
  openSync,
  readFileSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import type { Prng } from "../../../src/base/prng.ts";
import { randomMoment } from "../../support/run/time.ts";
import { usedBytes } from "../../support/servers/append-only.ts";
import { until } from "../../support/servers/server.ts";
import { type Expectation, lasting, passing } from "../../support/site/expected-causes.ts";
import { ownersOf, type TestSite } from "../../support/site/site.ts";
import type { BoxNode } from "../../support/site/site-box.ts";
import type { Machine } from "../../support/site/weather.ts";

export interface Scene {
  readonly site: TestSite;
  readonly machines: readonly Machine[];
  readonly random: Prng;
  readonly victim: Machine;
  /** One of the victim's nodes; a primary if it has one. */
  readonly node: BoxNode;
  /** A box with a copy of that node's shard, or else any other. In a site of one box, it is the victim. */
  readonly partner: Machine;
  /** Waits until the site serves without these machines. */
  untilServed(without: readonly Machine[]): Promise<unknown>;
}

export interface Lasting {
  /** What a box that the fault has spared must say about it. */
  readonly shows: Expectation;
  /** The site must serve without this machine. */
  readonly out?: Machine;
  /** It does harm only after some seconds. */
  readonly isSlow?: boolean;
  /** Ends the fault. The caller also heals the network, and starts boxes that do not run. */
  end?(): unknown;
}

type Fault = (scene: Scene) => Lasting | Promise<Lasting>;

const YEAR_MS = 365 * 86_400_000;
const CLOCK_JUMPS_MS = [YEAR_MS, -YEAR_MS, 3_600_000, -3_600_000, 30_000, -30_000];
const PROBED_WITHIN_MS = 70_000;
const ZEROS = 512;
const LARGE_FILE_BYTES = 100_000;
const SMALL_FILES = [
  "nodes.conf",
  "shared.json",
  "../atoll-box.json",
  "appendonlydir/appendonly.aof.manifest",
];
/** Some boxes are back before a replica has taken over. */
const REBOOT_MS_MAX = 1500;

async function reboot({ victim, random }: Scene, meanwhile = (): void => {}): Promise<Lasting> {
  await victim.losePower();
  meanwhile();
  await randomMoment(random, REBOOT_MS_MAX);
  victim.box.start();
  return { shows: passing(victim) };
}

async function bootDamaged(scene: Scene, damage: () => void): Promise<Lasting> {
  await reboot(scene, damage);
  return { shows: passing(scene.victim, "node-damaged", "box-emptied") };
}

/** A witness writes nothing, so it learns of a bad disk only from its probe, which comes once a minute. */
async function untilProbed({ box }: Machine): Promise<void> {
  if (!box.args.includes("--witness")) return;
  const start = box.output.length;
  const hasNoticed = () => /failing disk|disk that does not respond/.test(box.output.slice(start));
  await until(hasNoticed, PROBED_WITHIN_MS, () => `the probe of the disk\n${box.history}`);
}

function brokenLink(...machines: Machine[]): Expectation {
  return { codes: ["link-broken"], machines };
}

/** Either end of a poor link may be named first, and the replicas at either end may fall behind. */
function poorLink(machines: readonly Machine[]): Expectation {
  return {
    codes: ["box-silent", "link-broken", "bus-broken", "replica-behind"],
    machines,
    mayPass: true,
  };
}

async function bootWithClock(scene: Scene, errorMs: number): Promise<Lasting> {
  await reboot(scene, () => scene.victim.setClockError(errorMs));
  await until(
    async () => (await scene.node.poll()) !== undefined,
    30_000,
    () => "the boot",
  );
  return {
    shows: lasting(scene.victim, "clock-wrong"),
    isSlow: true,
    end: () => scene.victim.setClockError(0),
  };
}

export function folderOf({ box, port }: BoxNode): string {
  return join(box.directory, String(port));
}

/** Leaves the second half, because a node may cut off a damaged end by itself. */
function writeZeros(path: string, random: Prng): void {
  const size = usedBytes(path);
  const start = random.below(size >> 2);
  const length = Math.min(ZEROS, (size >> 1) - start);
  const descriptor = openSync(path, "r+");
  writeSync(descriptor, Buffer.alloc(length), 0, length, start);
  closeSync(descriptor);
}

/** Cuts the file, or changes one bit of it. */
function spoil(path: string, random: Prng): void {
  const bytes = readFileSync(path);
  const at = random.below(bytes.length);
  bytes[at] ^= 1 << random.below(8);
  writeFileSync(path, random.chance(0.5) ? bytes : bytes.subarray(0, at));
}

/** Returns the largest file, or any of several large ones. In a full site, the largest is nearly always the base file. */
function largeAppendOnlyFile({ node, random }: Scene): string {
  const files = new Bun.Glob("appendonlydir/*.{aof,rdb}");
  const paths = [...files.scanSync({ cwd: folderOf(node), absolute: true })];
  const large = paths.filter((path) => usedBytes(path) >= LARGE_FILE_BYTES);
  if (large.length > 1) return random.pick(large.sort());
  return paths.sort((left, right) => usedBytes(right) - usedBytes(left))[0]!;
}

export function halveLastFile(node: BoxNode): void {
  const files = new Bun.Glob("appendonlydir/*.incr.aof");
  const paths = [...files.scanSync({ cwd: folderOf(node), absolute: true })];
  const last = paths
    .sort((left, right) => left.localeCompare(right, "en", { numeric: true }))
    .at(-1)!;
  truncateSync(last, usedBytes(last) >> 1);
}

export const faults = {
  power: async ({ victim }) => {
    await victim.losePower();
    return { shows: lasting(victim, "box-silent"), out: victim };
  },
  reboot: (scene) => reboot(scene),
  /** The victim returns. As soon as it has the data, the box that took its primary fails. */
  "power-in-turn": async ({ site, machines, victim, untilServed }) => {
    await victim.losePower();
    await untilServed([victim]);
    victim.box.start();
    const owners = ownersOf(await site.untilCopied());
    const count = ({ box }: Machine): number =>
      owners.filter(({ node }) => node.box === box).length;
    const next = machines.toSorted((left, right) => count(right) - count(left))[0]!;
    await next.losePower();
    return { shows: lasting(next, "box-silent"), out: next };
  },

  "link-out": ({ victim, partner }) => {
    victim.cutTo(partner);
    return { shows: brokenLink(victim, partner), isSlow: true };
  },
  "link-in": ({ victim, partner }) => {
    partner.cutTo(victim);
    return { shows: brokenLink(victim, partner), isSlow: true };
  },
  link: ({ victim, partner }) => {
    victim.cutTo(partner);
    partner.cutTo(victim);
    return { shows: brokenLink(victim, partner), isSlow: true };
  },
  "cut-off": ({ victim }) => {
    victim.cutOff();
    return { shows: lasting(victim, "box-silent"), out: victim };
  },
  delay: ({ machines, victim, random }) => {
    victim.hinder({ kilobitsPerSecond: random.pick([250, 500, 1000]) });
    return { shows: poorLink(machines), isSlow: true };
  },
  loss: ({ machines, victim, random }) => {
    victim.hinder({ losesOneIn: random.pick([4, 8, 16]) });
    return { shows: poorLink(machines), isSlow: true };
  },

  "disk-full": ({ victim }) => {
    victim.disk.fill();
    return { shows: lasting(victim, "disk-full"), out: victim, end: () => victim.disk.makeRoom() };
  },
  "disk-failing": async ({ victim }) => {
    victim.failSyncs();
    await untilProbed(victim);
    return { shows: lasting(victim, "disk-failing"), out: victim, end: () => victim.repairSyncs() };
  },
  "disk-hanging": async ({ victim }) => {
    victim.disk.hang();
    await untilProbed(victim);
    return { shows: lasting(victim, "disk-failing"), out: victim, end: () => victim.disk.resume() };
  },
  "disk-read-only": ({ victim }) => {
    victim.disk.turnReadOnly();
    return { shows: lasting(victim, "disk-failing"), out: victim, end: () => victim.losePower() };
  },
  "boot-read-only": async ({ victim }) => {
    await victim.losePower("ro");
    victim.box.start();
    return {
      shows: lasting(victim, "disk-failing"),
      out: victim,
      end: () => victim.disk.allowWrites(),
    };
  },

  "damaged-aof": (scene) =>
    bootDamaged(scene, () => writeZeros(largeAppendOnlyFile(scene), scene.random)),
  "short-aof-after-stop": async ({ victim, node }) => {
    await victim.box.must("down");
    await victim.losePower();
    halveLastFile(node);
    victim.box.start();
    return { shows: passing(victim, "node-damaged") };
  },
  "damaged-nodes-conf": (scene) =>
    bootDamaged(scene, () => writeZeros(join(folderOf(scene.node), "nodes.conf"), scene.random)),
  "spoiled-small-file": (scene) =>
    bootDamaged(scene, () => {
      const paths = SMALL_FILES.map((name) => join(folderOf(scene.node), name));
      spoil(scene.random.pick(paths.filter(existsSync)), scene.random);
    }),
  "empty-box-file": (scene) =>
    bootDamaged(scene, () => writeFileSync(join(scene.victim.box.directory, "atoll-box.json"), "")),
  "empty-redis-conf": (scene) =>
    bootDamaged(scene, () => writeFileSync(join(folderOf(scene.node), "redis.conf"), "")),

  "boot-next-year": (scene) => bootWithClock(scene, YEAR_MS),
  "boot-in-1970": (scene) => bootWithClock(scene, 10_000 - Date.now()),
  "clock-jump": ({ victim, random }) => {
    victim.setClockError(random.pick(CLOCK_JUMPS_MS));
    return { shows: lasting(victim, "clock-wrong"), end: () => victim.setClockError(0) };
  },

  "frozen-box": ({ victim }) => ({
    shows: lasting(victim, "box-silent"),
    end: victim.freeze([victim.box.pid]),
  }),
  "frozen-node": async ({ victim, node }) => ({
    shows: lasting(victim, "node-down"),
    end: victim.freeze([await node.pid()]),
  }),
  "frozen-all": async ({ victim }) => {
    const pids = await Promise.all(victim.box.nodes.map((node) => node.pid()));
    return {
      shows: lasting(victim, "box-silent"),
      out: victim,
      end: victim.freeze([victim.box.pid, ...pids]),
    };
  },
  "killed-box": async ({ victim }) => {
    await victim.box.killAlone();
    return { shows: lasting(victim, "box-silent") };
  },
  "killed-node": async ({ victim, node }) => {
    process.kill(await node.pid(), "SIGKILL");
    return { shows: passing(victim) };
  },
  "killed-all": async ({ victim }) => {
    await victim.box.kill();
    return { shows: lasting(victim, "box-silent"), out: victim };
  },
} satisfies Record<string, Fault>;

export type FaultName = keyof typeof faults;
export const faultNames = Object.keys(faults) as FaultName[];
