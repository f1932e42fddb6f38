/** Injects faults into the machine of one box in a `TestSite`: its power, network links, disk, clock and memory. */
import { test } from "bun:test";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import { attempt } from "../../../src/base/attempt.ts";
import { missingDisks, TestDisk } from "../faults/disk.ts";
import { type Hindrance, missingNetwork, type TestNetwork } from "../faults/network.ts";
import { otherKernel } from "../faults/other-kernel.ts";
import type { TornLogs } from "../faults/torn-logs.ts";
import { missingProgram, standIn } from "../run/needs.ts";
import type { TestSite } from "./site.ts";
import type { TestBox } from "./site-box.ts";

const DISK_PER_MEMORY = 3;
const LARGE_BLOCK_BYTES = 4096;

/** Returns why there can be no weather here, or undefined if there can. */
export function missingWeather(): string | undefined {
  return missingNetwork() ?? missingDisks() ?? missingProgram("cc", "tc");
}

/** Like `test`, for a test that needs a `Machine`. */
export function testWithWeather(name: string, body: () => Promise<void>, timeoutMs: number): void {
  const reason = missingWeather();
  if (reason === undefined) test(name, body, timeoutMs);
  else standIn(name, reason);
}

/** A box with a memory limit gets a disk on which it can be full. */
function createDisk({ directory, memory }: TestBox): TestDisk {
  if (memory.megabytes === undefined) return new TestDisk(directory);
  const disk = new TestDisk(directory, LARGE_BLOCK_BYTES, DISK_PER_MEMORY * memory.megabytes);
  // Only version 2 charges the writes of a loop device to the cgroup that has caused them.
  if (memory.cgroupVersion === 2) disk.preallocate();
  return disk;
}

export class Machine {
  readonly disk: TestDisk;
  /** If set, a power cut keeps some of what the nodes have not synced. */
  tornLogs: TornLogs | undefined;
  private readonly network: TestNetwork;
  private readonly index: number;
  private readonly others: readonly number[];
  /** Has the files that the preloaded libraries read. */
  private readonly controls: string;

  /** The box must not have run yet. The site removes the disk at its end. */
  constructor(
    site: TestSite,
    readonly box: TestBox,
  ) {
    this.network = site.network!;
    this.index = site.boxes.indexOf(box);
    this.others = [...site.boxes.keys()].filter((index) => index !== this.index);
    this.controls = join(box.setup.home, "weather");
    mkdirSync(this.controls);
    writeFileSync(join(this.controls, "clock"), BigInt64Array.of(0n));
    const libraries = ["faulty-system", "wrong-clock"].map((name) => otherKernel(name).LD_PRELOAD);
    box.wrapper = [
      "env",
      `LD_PRELOAD=${libraries.join(":")}`,
      `FAULTS=${this.controls}`,
      `CLOCK_OFFSET=${join(this.controls, "clock")}`,
    ];
    this.disk = createDisk(box);
    site.disks.push(this.disk);
  }

  /** The box falls silent, and loses what it has not synced. `mode` is that of its disk afterwards. */
  async losePower(mode: "rw" | "ro" = "rw"): Promise<void> {
    this.box.setup.plug(false);
    this.disk.resume();
    await this.box.kill();
    rmSync(join(this.controls, "stall"), { force: true });
    const cut = () => this.disk.losePower(mode);
    await (this.tornLogs && mode === "rw" ? this.tornLogs.tear(this.box.directory, cut) : cut());
  }

  /** No further sync of an append-only file ends before the next power cut. */
  stallSyncs(): void {
    writeFileSync(join(this.controls, "stall"), "0 *.incr.aof");
  }

  /** All that this box sends to the other is lost, until the network heals. */
  cutTo(other: Machine): void {
    this.network.cut(this.index, other.index);
  }

  /** Only clients reach the box, until the network heals. */
  cutOff(): void {
    this.network.cut(this.index, ...this.others);
    for (const other of this.others) this.network.cut(other, this.index);
  }

  /** Hinders what it sends to the other boxes, until the network heals. */
  hinder(hindrance: Hindrance): void {
    this.network.hinder(this.index, this.others, hindrance);
  }

  /** Running processes see the jump at once. */
  setClockError(milliseconds: number): void {
    const bytes = BigInt64Array.of(BigInt(milliseconds));
    writeFileSync(join(this.controls, "clock"), bytes, { flag: "r+" });
  }

  failSyncs(): void {
    writeFileSync(join(this.controls, "sync"), `${constants.errno.EIO} *`);
  }

  repairSyncs(): void {
    rmSync(join(this.controls, "sync"));
  }

  /**
   * From its next start on, the box sees this much memory, as in a container of Proxmox. Unlike with `box.memory`, all of
   * it always appears to be free, and nothing enforces the size.
   */
  pretendMemory(bytes: number): void {
    const file = join(this.controls, "meminfo");
    const line = (name: string): string => `${name}: ${Math.floor(bytes / 1024)} kB\n`;
    writeFileSync(file, ["MemTotal", "MemFree", "MemAvailable"].map(line).join(""));
    const mount = ["sh", "-c", 'mount --bind "$0" /proc/meminfo && exec "$@"', file];
    this.box.wrapper = [...mount, ...this.box.wrapper];
  }

  /** Stops some of its processes. Returns a function that continues those that are left. */
  freeze(pids: readonly number[]): () => void {
    const send = (signal: NodeJS.Signals): void => {
      for (const pid of pids) if (this.box.isOwn(pid)) attempt(() => process.kill(pid, signal));
    };
    send("SIGSTOP");
    return () => send("SIGCONT");
  }
}
