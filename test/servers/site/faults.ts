/** The faults of `bad-days.ts`. Each strikes one box, so two good boxes remain. */
import {
  closeSync,
  existsSync,
  openSync,
  readFileSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import type { Prng } from "../../../src/base/prng.ts";
import { randomMoment } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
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
  /** A box with a copy of that node's shard. */
  readonly partner: Machine;
  /** Waits until the site serves without these machines. */
  untilServed(without: readonly Machine[]): Promise<unknown>;
}

export interface Lasting {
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
  return {};
}

async function bootWithClock(scene: Scene, errorMs: number): Promise<Lasting> {
  await reboot(scene, () => scene.victim.setClockError(errorMs));
  await until(
    async () => (await scene.node.look()) !== undefined,
    30_000,
    () => "the boot",
  );
  return { isSlow: true, end: () => scene.victim.setClockError(0) };
}

export function folderOf({ box, port }: BoxNode): string {
  return join(box.directory, String(port));
}

/** Leaves the second half, because a node may cut off a damaged end by itself. */
function writeZeros(path: string, random: Prng): void {
  const { size } = statSync(path);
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
  const large = paths.filter((path) => statSync(path).size >= LARGE_FILE_BYTES);
  if (large.length > 1) return random.pick(large.sort());
  return paths.sort((left, right) => statSync(right).size - statSync(left).size)[0]!;
}

export function halveLastFile(node: BoxNode): void {
  const files = new Bun.Glob("appendonlydir/*.incr.aof");
  const paths = [...files.scanSync({ cwd: folderOf(node), absolute: true })];
  const last = paths
    .sort((left, right) => left.localeCompare(right, "en", { numeric: true }))
    .at(-1)!;
  truncateSync(last, statSync(last).size >> 1);
}

export const faults = {
  power: async ({ victim }) => {
    await victim.losePower();
    return { out: victim };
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
    return { out: next };
  },

  "link-out": ({ victim, partner }) => {
    victim.cutTo(partner);
    return { isSlow: true };
  },
  "link-in": ({ victim, partner }) => {
    partner.cutTo(victim);
    return { isSlow: true };
  },
  link: ({ victim, partner }) => {
    victim.cutTo(partner);
    partner.cutTo(victim);
    return { isSlow: true };
  },
  "cut-off": ({ victim }) => {
    victim.cutOff();
    return { out: victim };
  },
  delay: ({ victim, random }) => {
    victim.hinder({ kilobitsPerSecond: random.pick([250, 500, 1000]) });
    return { isSlow: true };
  },
  loss: ({ victim, random }) => {
    victim.hinder({ losesOneIn: random.pick([4, 8, 16]) });
    return { isSlow: true };
  },

  "disk-full": ({ victim }) => {
    victim.disk.fill();
    return { out: victim, end: () => victim.disk.makeRoom() };
  },
  "disk-failing": ({ victim }) => {
    victim.failSyncs();
    return { out: victim, end: () => victim.repairSyncs() };
  },
  "disk-hanging": ({ victim }) => {
    victim.disk.hang();
    return { out: victim, end: () => victim.disk.resume() };
  },
  "disk-read-only": ({ victim }) => {
    victim.disk.turnReadOnly();
    return { out: victim, end: () => victim.losePower() };
  },
  "boot-read-only": async ({ victim }) => {
    await victim.losePower("ro");
    victim.box.start();
    return { out: victim, end: () => victim.disk.allowWrites() };
  },

  "damaged-aof": (scene) =>
    reboot(scene, () => writeZeros(largeAppendOnlyFile(scene), scene.random)),
  "short-aof-after-stop": async ({ victim, node }) => {
    await victim.box.must("down");
    await victim.losePower();
    halveLastFile(node);
    victim.box.start();
    return {};
  },
  "damaged-nodes-conf": (scene) =>
    reboot(scene, () => writeZeros(join(folderOf(scene.node), "nodes.conf"), scene.random)),
  "spoiled-small-file": (scene) =>
    reboot(scene, () => {
      const paths = SMALL_FILES.map((name) => join(folderOf(scene.node), name));
      spoil(scene.random.pick(paths.filter(existsSync)), scene.random);
    }),
  "empty-box-file": (scene) =>
    reboot(scene, () => writeFileSync(join(scene.victim.box.directory, "atoll-box.json"), "")),
  "empty-redis-conf": (scene) =>
    reboot(scene, () => writeFileSync(join(folderOf(scene.node), "redis.conf"), "")),

  "boot-next-year": (scene) => bootWithClock(scene, YEAR_MS),
  "boot-in-1970": (scene) => bootWithClock(scene, 10_000 - Date.now()),
  "clock-jump": ({ victim, random }) => {
    victim.setClockError(random.pick(CLOCK_JUMPS_MS));
    return { end: () => victim.setClockError(0) };
  },

  "frozen-box": ({ victim }) => ({ end: victim.freeze([victim.box.pid]) }),
  "frozen-node": async ({ victim, node }) => ({ end: victim.freeze([await node.pid()]) }),
  "frozen-all": async ({ victim }) => {
    const pids = await Promise.all(victim.box.nodes.map((node) => node.pid()));
    return { out: victim, end: victim.freeze([victim.box.pid, ...pids]) };
  },
  "killed-box": async ({ victim }) => {
    await victim.box.killAlone();
    return {};
  },
  "killed-node": async ({ node }) => {
    process.kill(await node.pid(), "SIGKILL");
    return {};
  },
  "killed-all": async ({ victim }) => {
    await victim.box.kill();
    return { out: victim };
  },
} satisfies Record<string, Fault>;

export type FaultName = keyof typeof faults;
export const faultNames = Object.keys(faults) as FaultName[];
