/**
 * Saves one file again and again, on a disk that writes blocks in any order, until the power is lost or the process is
 * killed. The next start must find one of the versions, whole, and none that is older than the last durable one.
 */
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { Prng } from "../../../src/base/prng.ts";
import { NodeFlag } from "../../../src/cluster/bus/message.ts";
import {
  type ClusterConfig,
  serializeClusterConfig,
} from "../../../src/cluster/file/nodes-conf.ts";
import { ClusterFile } from "../../../src/io/files/cluster-file.ts";
import { configEnvironment, replaceFile } from "../../../src/io/files/disk.ts";
import { DiskSnapshotFiles } from "../../../src/io/files/snapshot-files.ts";
import { me, record } from "../../support/cluster/core.ts";
import { root, VolatileDisk } from "./volatile-disk.ts";

const path = `${root}/file`;
const lives = 8;
const savesPerLife = 6;

const scenarios = [
  "nodes.conf",
  "nodes.conf, syncs fail",
  "nodes.conf, full disk",
  "nodes.conf, mounted",
  "redis.conf, mounted",
  "dump.rdb, mounted",
] as const;

/** A file as one process uses it. */
interface Store {
  /** The text at the start; "" if there is none. */
  readonly found: string;
  save(config: ClusterConfig, durable: boolean): string | undefined;
  /** Does what the process does between two saves. */
  tick(): void;
}

const textOf = (config: ClusterConfig): string => latin1Text(serializeClusterConfig(config));
/** Readers ignore line feeds and zeros after the end. */
const unpadded = (text: string): string => text.replace(/\n[\n\0]*$/, "\n");

export class InterruptedSaves {
  readonly disk: VolatileDisk;
  readonly scenario: (typeof scenarios)[number];
  private readonly random: Prng;
  private background: (() => void)[] = [];
  /** The versions that a start may find. */
  private allowed = [""];
  private epoch = 0;
  private peerCount = 0;

  constructor(seed: number) {
    this.random = new Prng(seed);
    this.scenario = scenarios[seed % scenarios.length] as this["scenario"];
    this.disk = new VolatileDisk(this.random, (action) => this.background.push(action));
    this.disk.reorders = true;
    if (!this.scenario.endsWith("mounted")) return;
    this.disk.contents = new Map([[path, Buffer.alloc(0)]]);
    this.disk.mountPoints.add(path);
  }

  run(): void {
    const { disk, random } = this;
    if (this.scenario.endsWith("full disk")) {
      // One block, or two. There is room to grow within them.
      this.peerCount = random.pick([3, 55]);
      disk.turnOn(Number.POSITIVE_INFINITY);
      this.save(this.open(), true);
      disk.isFull = true;
    }
    for (let life = 0; life < lives; life++) {
      this.background = [];
      disk.turnOn(random.below(random.pick([30, 200])), random.chance(0.3));
      disk.failingSyncs = 0;
      try {
        this.live();
      } catch (reason) {
        if (!disk.isOff) throw reason;
      }
      if (!disk.isOff) disk.losePower();
    }
  }

  private live(): void {
    const { disk, random } = this;
    const store = this.open();
    if (disk.isOff) return;
    if (!this.allowed.includes(store.found)) {
      throw new Error(`epoch ${this.epoch} was saved last, but this was found:\n${store.found}`);
    }
    for (let count = 0; count < savesPerLife && !disk.isOff; count++) {
      if (this.scenario.endsWith("syncs fail") && random.chance(0.3)) {
        disk.failingSyncs = 1 + random.below(2);
      }
      this.save(store, !this.scenario.startsWith("nodes.conf") || random.chance(0.4));
      for (let steps = random.below(8); steps > 0 && !disk.isOff; steps--) {
        store.tick();
        this.background.shift()?.();
      }
    }
  }

  private save(store: Store, durable: boolean): void {
    const { random, disk } = this;
    if (!this.scenario.endsWith("full disk") && random.chance(0.3)) {
      this.peerCount = random.pick([0, 3, 55, 110]);
    }
    const nodes = [record(me, { flags: NodeFlag.myself | NodeFlag.primary })];
    for (let more = this.peerCount + random.below(2); more > 0; more--) {
      nodes.push(record(random.hex(40), { flags: NodeFlag.primary }));
    }
    const config = { nodes, currentEpoch: ++this.epoch, lastVoteEpoch: this.epoch };
    const text = textOf(config);
    const mayFail = this.scenario.endsWith("syncs fail");
    this.allowed.push(text);
    const failure = store.save(config, durable);
    if (disk.isOff) return;
    if (failure !== undefined && !mayFail) throw new Error(`cannot save: ${failure}`);
    if (failure === undefined && durable) this.allowed = [text];
  }

  private open(): Store {
    if (this.scenario.startsWith("redis.conf")) return openText();
    if (this.scenario.startsWith("dump.rdb")) return this.openSnapshot();
    const file = new ClusterFile(path);
    const opened = file.open();
    if ("failure" in opened) throw new Error(opened.failure);
    return {
      found: opened.config === null ? "" : textOf(opened.config),
      save: (config, durable) => file.save(config, durable),
      tick: () => file.syncLater(),
    };
  }

  private openSnapshot(): Store {
    const files = new DiskSnapshotFiles();
    files.removeAbandoned();
    const source = files.open(path) ?? "there is no file";
    if (typeof source === "string") throw new Error(source);
    const save = (config: ClusterConfig): string | undefined => {
      const file = files.create("save", path);
      if (typeof file === "string") return file;
      let outcome: string | undefined = file.write(serializeClusterConfig(config));
      if (this.random.chance(0.5)) return outcome ?? file.commitNow(path);
      outcome = "it has not ended";
      file.commit(path, (failure) => {
        outcome = failure;
      });
      while (this.background.length > 0) this.background.shift()?.();
      return outcome;
    };
    const found = unpadded(latin1Text(source.read(0, source.length)));
    return { found, save, tick: () => undefined };
  }
}

function openText(): Store {
  const read = configEnvironment(() => true).readFile(path);
  if (!read.ok) throw new Error(read.error);
  return {
    found: unpadded(read.value),
    save: (config) => replaceFile(path, latin1(textOf(config))),
    tick: () => undefined,
  };
}
