/**
 * One server on a disk that loses power again and again. After each start, its data and its cluster configuration must
 * be those of a moment of their history, and not older than what was promised. On half of the disks, syncs fail
 * now and then, and sometimes only the process ends.
 */
import { Prng } from "../../../src/base/prng.ts";
import { NodeFlag } from "../../../src/cluster/bus/message.ts";
import { ClusterFile } from "../../../src/io/files/cluster-file.ts";
import type { Node } from "../../../src/node/node.ts";
import { loadDataset } from "../../../src/server/load-data.ts";
import { encodeCommand, type Reply } from "../../support/clients/resp-client.ts";
import { me, record } from "../../support/cluster/core.ts";
import {
  type Call,
  connectClient,
  createServer,
  type SimulatedServer,
  SimulatedTime,
} from "./simulated-server.ts";
import { root, VolatileDisk } from "./volatile-disk.ts";

const lives = 5;
const lifeMsMax = 4000;
const keyCount = 30;
const valueBytesMax = 12_000;
/** With `everysec`: a second until the next sync, a call of the cron, and the time that the disk needs. */
const unsyncedMsMax = 1200;

/** What the server promises: `rdb` only what SAVE and BGSAVE have written. */
type Mode = "always" | "everysec" | "rdb";

interface Write {
  /** The keys that it sets, all to its number; none if it was lost. */
  keys: readonly number[];
  answeredMs?: number;
}

export class PowerLossRun {
  readonly disk: VolatileDisk;
  readonly log: string[] = [];
  private readonly random: Prng;
  private readonly time = new SimulatedTime();
  private mode: Mode;
  /** All writes whose effects may be in the data, in their order; the first has number 1. */
  private readonly writes: Write[] = [];
  /** Number of writes before the current life. */
  private earlierWrites = 0;
  /** Number of writes that must be on disk. */
  private durableWrites = 0;
  /** `currentEpoch` of the cluster configuration, and the last one that was saved durably. */
  private epoch = 0;
  private durableEpoch = 0;
  private readonly isFaulty: boolean;
  /** Since when the server has refused writes because of a failed sync. */
  private lostSinceMs: number | undefined;

  constructor(
    seed: number,
    private readonly onWrite: () => void,
  ) {
    this.random = new Prng(seed);
    this.disk = new VolatileDisk(this.random, (action) =>
      this.time.after(this.random.below(20), action),
    );
    this.mode = this.random.pick<Mode>(["always", "everysec", "rdb"]);
    this.isFaulty = seed % 2 === 1;
  }

  run(): void {
    if (this.mode !== "rdb" && this.random.chance(0.2)) this.leaveOldFile();
    for (let life = 0; life < lives; life++) {
      this.log.push(`-- ${this.mode}`);
      this.live(this.random.below(lifeMsMax));
      this.durableWrites = Math.max(this.durableWrites, this.countPromised());
      // The append-only file is switched on for a data set that was in an RDB file.
      if (this.mode === "rdb" && this.random.chance(0.3)) this.mode = "always";
    }
  }

  /** Creates the single append-only file of a Redis before version 7, which moves into the new directory. */
  private leaveOldFile(): void {
    this.writes.push({ keys: [0] }, { keys: [1] });
    this.durableWrites = 2;
    const commands = [encodeCommand(["SET", "key:0", "1"]), encodeCommand(["SET", "key:1", "2"])];
    this.disk.contents = new Map([[`${root}/appendonly.aof`, Buffer.concat(commands)]]);
  }

  private live(lifeMs: number): void {
    const { random, disk, time } = this;
    // Many lives end while the data is loaded, or in the middle of several changes to files.
    const isShort = random.chance(0.4);
    disk.turnOn(random.below(isShort ? 80 : 5000), this.isFaulty && random.chance(0.3));
    disk.failingSyncs = 0;
    this.lostSinceMs = undefined;
    this.earlierWrites = this.writes.length;
    time.clear();
    time.after(0, () => this.start());
    for (const endMs = time.nowMs + lifeMs; !disk.isOff && time.nowMs < endMs;) {
      try {
        time.advance();
      } catch (reason) {
        // What the server does without power does not matter.
        if (!disk.isOff) throw reason;
      }
    }
    if (!disk.isOff) disk.losePower();
  }

  // The server.

  private start(): void {
    const { mode, random, log, disk } = this;
    const server = createServer(this.time, {
      random,
      log,
      configure: (configuration) => {
        configuration.overwrite("appendonly", mode !== "rdb");
        if (mode !== "rdb") configuration.overwrite("appendfsync", mode);
        configuration.overwrite("auto-aof-rewrite-min-size", 100_000n);
        // No server can prevent such a gap, so the manual advises cutting there. That must lose no promised write.
        if (disk.hasGapInLog) configuration.overwrite("aof-load-corrupt-tail-max-size", 1n << 30n);
        configuration.overwrite("aof-use-rdb-preamble", random.chance(0.5));
      },
    });
    const file = this.openClusterFile();
    if (disk.isOff) return;
    loadDataset(server.node, server.services, (fault, history) => {
      if (disk.isOff) return;
      if (fault !== undefined)
        throw new Error(`the server does not start: ${fault.lines.join("\n")}`);
      server.node.replication.begin(history);
      this.use(server, file);
    });
  }

  // The cluster configuration.

  private openClusterFile(): ClusterFile {
    const file = new ClusterFile(`${root}/nodes.conf`);
    const opened = file.open();
    if (this.disk.isOff) return file;
    if ("failure" in opened) throw new Error(opened.failure);
    const epoch = opened.config?.currentEpoch ?? 0;
    if (epoch < this.durableEpoch || epoch > this.epoch) {
      throw new Error(`epoch ${epoch}, not ${this.durableEpoch} to ${this.epoch}`);
    }
    this.epoch = epoch;
    if (!this.isFaulty) this.durableEpoch = epoch;
    return file;
  }

  private saveCluster(file: ClusterFile): void {
    const flags = NodeFlag.myself | NodeFlag.primary;
    const nodes = [record(me, { flags })];
    // Sometimes the text is longer than a block.
    for (let more = this.random.pick([0, 0, 60]); more > 0; more--) {
      nodes.push(record(this.random.hex(40), { flags: NodeFlag.primary }));
    }
    const durable = this.random.chance(0.3);
    const failure = file.save({ nodes, currentEpoch: ++this.epoch, lastVoteEpoch: 0 }, durable);
    if (this.disk.isOff) return;
    if (failure !== undefined && !this.isFaulty) throw new Error(failure);
    if (durable && failure === undefined) this.durableEpoch = this.epoch;
  }

  // The client.

  private use({ node }: SimulatedServer, file: ClusterFile): void {
    const { time, random } = this;
    const connect = (): Call => connectClient(node, () => this.disk.isOff);
    let call = connect();
    const names = Array.from({ length: keyCount }, (_, key) => `key:${key}`);
    call(["MGET", ...names], (reply) => this.checkData(reply as (string | null)[]));
    const act = (): void => {
      time.after(random.below(30), act);
      if (this.isFaulty && random.chance(0.01)) this.disk.failingSyncs = 1 + random.below(3);
      if (!node.appendOnly.isLost) this.lostSinceMs = undefined;
      else this.lostSinceMs ??= time.nowMs;
      // As an import of slots does. Then syncs in the background overlap with those for replies.
      if (random.chance(0.1)) node.appendOnly.requestSync();
      file.syncLater();
      if (random.chance(0.05)) this.saveCluster(file);
      // Without an append-only file, it would leave a base file that a later start prefers to the RDB file.
      const mayRewrite = this.mode !== "rdb" && random.chance(0.01);
      if (mayRewrite) call(["BGREWRITEAOF"]);
      if (random.chance(0.01)) this.saveData(call, node);
      for (let count = random.below(4); count > 0; count--) {
        // A client whose write cannot be synced is disconnected.
        if (!this.write(call)) call = connect();
      }
    };
    act();
  }

  /** Returns false if there was no reply. */
  private write(call: Call): boolean {
    const { random, writes } = this;
    const keys = Array.from({ length: random.pick([1, 1, 3]) }, () => random.below(keyCount));
    const write: Write = { keys };
    const number = writes.push(write);
    this.onWrite();
    const isLarge = random.chance(0.1);
    const value = `${number}:${"x".repeat(random.below(isLarge ? valueBytesMax : 50))}`;
    let hasReply = false;
    const answer = (reply: Reply): void => {
      hasReply = true;
      if (!(reply instanceof Error)) write.answeredMs = this.time.nowMs;
      else if (this.isFaulty && /^(?:MISCONF|EXECABORT)/.test(reply.message)) write.keys = [];
      else throw reply;
    };
    if (keys.length === 1) call(["SET", `key:${keys[0]}`, value], answer);
    else {
      call(["MULTI"]);
      for (const key of keys) call(["SET", `key:${key}`, value]);
      call(["EXEC"], answer);
    }
    return hasReply;
  }

  private saveData(call: Call, { persistence }: Node): void {
    const written = this.writes.findLastIndex(({ keys }) => keys.length > 0) + 1;
    if (this.random.chance(0.5)) {
      call(["SAVE"], (reply) => {
        if (reply === "OK" && this.mode === "rdb") this.durableWrites = written;
      });
      return;
    }
    call(["BGSAVE"], (reply) => {
      if (reply instanceof Error) return;
      const check = (): void => {
        if (persistence.facts.saving) this.time.after(1, check);
        else if (persistence.facts.lastSaveOk && this.mode === "rdb")
          this.durableWrites = Math.max(written, this.durableWrites);
      };
      check();
    });
  }

  /** Returns the number of writes that must survive because of the append-only file. */
  private countPromised(): number {
    if (this.mode === "rdb") return 0;
    const syncedMs = (this.lostSinceMs ?? this.time.nowMs) - unsyncedMsMax;
    const untilMs = this.mode === "always" ? this.time.nowMs : syncedMs;
    const isPromised = ({ answeredMs }: Write, index: number): boolean =>
      index >= this.earlierWrites && answeredMs !== undefined && answeredMs <= untilMs;
    return this.writes.findLastIndex(isPromised) + 1;
  }

  /** The data must be that after one of the writes, and this must not be before the last one that was promised. */
  private checkData(values: readonly (string | null)[]): void {
    const { writes } = this;
    const found = values.map((value) => Number(value?.split(":")[0] ?? 0));
    const last = Math.max(...found);
    const expected = found.map(
      (_, key) => writes.slice(0, last).findLastIndex(({ keys }) => keys.includes(key)) + 1,
    );
    if (String(found) !== String(expected)) {
      throw new Error(`the data is of no moment: ${found}, and after write ${last}: ${expected}`);
    }
    const { durableWrites } = this;
    if (last < durableWrites) {
      throw new Error(`write ${durableWrites} is lost, the last one is ${last}`);
    }
    for (const write of writes.slice(last)) write.keys = [];
    // Otherwise the data may have come from the system's cache.
    if (!this.isFaulty) this.durableWrites = last;
  }
}
