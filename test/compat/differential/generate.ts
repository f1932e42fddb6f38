/** Creates the list of steps for a seed. */

import { Prng } from "../../../src/base/prng.ts";
import { aclCommand } from "./acl.ts";
import { withoutBlock } from "./blocking.ts";
import {
  clusterQuestion,
  hasManyKeys,
  importing,
  scenes,
  slotChange,
  wholeAgain,
} from "./cluster.ts";
import { genericCommands, stringCommands, withoutSoon } from "./commands.ts";
import { commandsOf } from "./coverage.ts";
import { onExpired } from "./expired.ts";
import { distancesKey, onDistances, storesDistances } from "./geo.ts";
import { helpCommands, hostCommands, inlineLines } from "./host.ts";
import type { Dialect } from "./later/dialects.ts";
import { isUnknownTo } from "./later/forms.ts";
import { expiredField } from "./later/hash.ts";
import { beforeAutomaticId, withoutRecentClaims } from "./later/streams.ts";
import { scriptCall } from "./scripts.ts";
import { withoutChance } from "./set.ts";
import { memoryPolicies, packedThreshold, tinyEncodings, usualEncodings } from "./settings.ts";
import { scoresLexKey } from "./sorted-set.ts";
import type { Maker, Source, Weighted } from "./source.ts";
import { command, observer, type Step } from "./step.ts";
import { filledStream } from "./streams.ts";
import { dumpedKeys, families, streamRows, typeCommands } from "./types.ts";
import { Values } from "./values.ts";

export interface GenerateOptions {
  readonly count: number;
  readonly protocol: 2 | 3;
  readonly cluster: boolean;
  /** Gives most keys the same hash tag, as `cluster` does. */
  readonly tagged?: boolean | undefined;
  /** Adds commands of later servers. */
  readonly later?: Dialect | undefined;
  readonly mostlyLater?: boolean | undefined;
  /** Full names of data commands to send often. A test of coverage names those that are still missing. */
  readonly favoured?: readonly string[] | undefined;
}

export function generateSteps(seed: number, options: GenerateOptions): Step[] {
  return new Generator(seed, options).run();
}

class Generator implements Source {
  readonly prng: Prng;
  readonly values: Values;
  private readonly steps: Step[] = [];
  /** Whether each client is inside MULTI, as far as this is known without the replies. */
  private readonly inMulti = [false, false];
  private client = 0;
  /** Most commands are of this type. */
  private readonly family: readonly Weighted[] | undefined;
  private readonly favoured: readonly Weighted[];
  private database = 0;
  /** Slots that were removed from the node, or are being moved. */
  private readonly moved = new Set<string>();

  constructor(
    seed: number,
    private readonly options: GenerateOptions,
  ) {
    this.prng = new Prng(seed);
    this.values = new Values(this.prng, options.cluster || options.tagged === true);
    this.family = this.prng.chance(0.6) ? this.prng.pick(families) : undefined;
    this.favoured = options.favoured === undefined ? [] : rowsMaking(options.favoured);
  }

  run(): Step[] {
    this.encodings();
    while (this.steps.length < this.options.count) this.next();
    // SCAN with TYPE counts a hit for each key that it examines, and the number of keys per call is random.
    const hits = this.prng.chance(0.5);
    const steps = hits ? this.steps.filter((step) => !scansByType(step)) : this.steps;
    return [...steps, { kind: "digest" }, { kind: "counters", hits }];
  }

  private next(): void {
    const { prng } = this;
    if (this.options.cluster && prng.chance(0.12)) {
      this.clusterStep();
      return;
    }
    if (prng.chance(this.options.cluster ? 0.006 : 0.003)) {
      this.streamScene();
      return;
    }
    // A client usually sends several commands in a row, which form a pipeline. Clients change often enough to test
    // WATCH.
    if (prng.chance(0.08)) this.client = prng.below(2);
    if (this.favoured.length > 0 && prng.chance(0.2)) {
      this.add(withoutSoon(choose(this.favoured, this)));
      return;
    }
    const { later } = this.options;
    if (later !== undefined && prng.chance(this.options.mostlyLater ? 0.9 : 0.3)) {
      this.laterStep(later);
      return;
    }
    const kind = prng.below(1000);
    if (kind < 170) this.add(withoutSoon(this.mutated(choose(stringCommands, this))));
    else if (kind < 640) this.add(withoutSoon(this.mutated(choose(this.typed(), this))));
    else if (kind < 820) this.add(withoutSoon(this.mutated(choose(genericCommands, this))));
    else if (kind < 922) this.transaction();
    else if (kind < 930) this.add(aclCommand(prng));
    else if (kind < 960) this.add([...prng.pick(hostCommands)]);
    else if (kind < 965) this.add(this.keysOf());
    else if (kind < 975) this.inline();
    else if (kind < 985) this.add(scriptCall(prng, this.values.key()));
    else this.special();
  }

  private laterStep(later: Dialect): void {
    const { prng } = this;
    const kind = prng.below(1000);
    // The filters of clients are many, so covering them takes more of these commands.
    const share = this.options.mostlyLater ? 300 : 80;
    if (kind < 3 && later.hasExpiringFields) this.steps.push(...expiredField(this));
    else if (kind < share) this.add(choose(later.host, this));
    else if (kind < 2 * share && this.options.cluster) this.add(choose(later.cluster, this));
    else this.add(withoutSoon(this.mutated(choose(later.data, this))));
  }

  /** Returns the rows, or in some cases those of the later commands. */
  private orLater(rows: readonly Weighted[], part: "data" | "streams"): readonly Weighted[] {
    const later = this.options.later?.[part];
    if (later === undefined) return rows;
    return this.prng.chance(later.length > 1 ? 0.4 : 0.05) ? later : rows;
  }

  private omits(args: readonly string[]): boolean {
    return this.options.later?.omits(args) ?? isUnknownTo("redis7", args);
  }

  private typed(): readonly Weighted[] {
    return this.family !== undefined && this.prng.chance(0.8) ? this.family : typeCommands;
  }

  /**
   * Selects thresholds for encodings and a memory policy. In half of the runs values change their encoding all the
   * time.
   */
  private encodings(): void {
    const { prng } = this;
    const tiny = prng.chance(0.5);
    for (const [directive, value] of tiny ? tinyEncodings : usualEncodings) {
      this.steps.push(command(observer, "CONFIG", "SET", directive, value));
    }
    const packed = tiny && prng.chance(0.5) ? packedThreshold.tiny : packedThreshold.usual;
    this.steps.push(command(observer, "DEBUG", "QUICKLIST-PACKED-THRESHOLD", packed));
    this.steps.push(command(observer, "CONFIG", "SET", ...prng.pick(memoryPolicies)));
  }

  private add(given: string[]): void {
    // While the cluster is down, a blocked client receives an error or nothing, depending on the time:
    // docs/contributing/redis-differences.md.
    const args = withoutRecentClaims(this.moved.size > 0 ? withoutBlock(given) : given);
    if (args.length === 0 || this.omits(args)) return;
    const before = beforeAutomaticId(args);
    if (before !== undefined) this.steps.push(command(this.client, ...before));
    // In Redis, SORT fails while errno still has the error of an earlier number that was too large for a double. This
    // command resets errno.
    if (/^sort(_ro)?$/i.test(args[0] ?? "")) {
      this.steps.push(command(this.client, "INCRBYFLOAT", "{t}errno", "x"));
    }
    const stored = storesDistances(args);
    this.steps.push(command(this.client, ...withoutChance(stored ?? args)));
    if (stored === undefined) return;
    for (const [name, ...rest] of onDistances) {
      this.steps.push(command(this.client, name, distancesKey, ...rest));
    }
  }

  /** Changes a few of the commands: adds, removes, replaces or moves arguments. */
  private mutated(args: string[]): string[] {
    const { prng, values } = this;
    // Ranges by member are undefined when the members have different scores (docs/contributing/redis-differences.md).
    if (!prng.chance(0.05) || scoresLexKey(args)) return args;
    switch (prng.below(5)) {
      case 0:
        return args.slice(0, -1);
      case 1:
        return [...args, prng.pick(["x", "", "nx", "ex", "get", "10", args[1] ?? ""])];
      case 2:
        return args.map((arg, at) => (at > 0 && prng.chance(0.4) ? values.value() : arg));
      case 3:
        return [args[0] ?? "", ...this.shuffled(args.slice(1))];
      default:
        return args.slice(0, 1 + prng.below(args.length));
    }
  }

  private shuffled(args: readonly string[]): string[] {
    return args
      .map((arg) => ({ arg, place: this.prng.uint32() }))
      .sort((left, right) => left.place - right.place)
      .map(({ arg }) => arg);
  }

  /** Returns a COMMAND GETKEYS or GETKEYSANDFLAGS for a random command. */
  private keysOf(): string[] {
    const { prng } = this;
    const rows = prng.pick([stringCommands, genericCommands, this.typed(), this.typed()]);
    const asked = this.mutated(choose(this.orLater(rows, "data"), this));
    return this.omits(asked)
      ? []
      : ["COMMAND", prng.pick(["GETKEYS", "GETKEYSANDFLAGS"]), ...asked];
  }

  private transaction(): void {
    const { prng, values, client } = this;
    if (this.inMulti[client]) {
      if (prng.chance(0.75)) {
        this.inMulti[client] = false;
        this.add(prng.chance(0.95) ? [values.word("exec")] : ["EXEC", "x"]);
      } else if (prng.chance(0.5)) {
        this.inMulti[client] = false;
        this.add([values.word("discard")]);
      } else this.add(prng.pick([["multi"], ["WATCH", values.key()], ["unwatch"], ["MULTI", "x"]]));
      return;
    }
    const kind = prng.below(10);
    if (kind < 4) {
      this.inMulti[client] = true;
      this.add([values.word("multi")]);
    } else if (kind < 8) this.add([values.word("watch"), ...values.keyList(3)]);
    else if (kind < 9) this.add([values.word("unwatch")]);
    else this.add(prng.pick([["exec"], ["discard"], ["WATCH"], ["MULTI", "x"]]));
  }

  private clusterStep(): void {
    const { prng } = this;
    if (prng.chance(0.6)) {
      this.add(clusterQuestion(prng));
      return;
    }
    if (prng.chance(0.6)) this.slotScene();
    else this.slots([slotChange(prng)]);
  }

  private slots(changes: readonly (readonly string[])[]): void {
    // Redis updates the state of the cluster after the pipeline, so these commands must be separate from others.
    this.steps.push({ kind: "sleep", ms: 0 });
    for (const change of changes) {
      this.steps.push(command(observer, ...change));
      for (const word of change) if (/^\d+$/.test(word)) this.moved.add(word);
    }
    this.steps.push({ kind: "sleep", ms: 0 });
  }

  private backAgain(): void {
    this.slots(wholeAgain(this.moved));
    this.moved.clear();
  }

  /** Moves the slot of most keys while commands with several keys run. */
  private slotScene(): void {
    const { prng, values } = this;
    const scene = prng.pick(scenes);
    this.backAgain();
    // A slot that still has keys cannot be assigned to another node.
    if (scene === importing) this.slots([["FLUSHALL"]]);
    for (let count = prng.below(15); count > 0; count--) this.add(this.dataCommand());
    // In these scenes the slot keeps its keys, and they are still served.
    const groups = scene !== importing && prng.chance(0.4);
    if (groups) this.fillStream();
    this.slots(scene);
    for (let count = 10 + prng.below(30); count > 0; count--) {
      if (prng.chance(0.05)) this.client = prng.below(2);
      if (prng.chance(0.05)) this.transaction();
      if (prng.chance(scene === importing ? 0.7 : 0.1)) this.add([values.word("asking")]);
      let args = this.dataCommand();
      if (groups && prng.chance(0.5)) args = this.streamCommand();
      else for (let tries = 3; tries > 0 && !hasManyKeys(args); tries--) args = this.dataCommand();
      this.add(args);
    }
    this.backAgain();
  }

  /**
   * Sends mainly commands for consumer groups. Among commands of all types, they would hardly ever find matching
   * entries.
   */
  private streamScene(): void {
    const { prng } = this;
    this.fillStream();
    for (let count = 20 + prng.below(40); count > 0; count--) {
      if (prng.chance(0.05)) this.client = prng.below(2);
      if (prng.chance(0.05)) this.transaction();
      this.add(this.mutated(this.streamCommand()));
    }
  }

  private fillStream(): void {
    for (const args of filledStream(this)) this.add(args);
  }

  private streamCommand(): string[] {
    return withoutSoon(choose(this.orLater(streamRows, "streams"), this));
  }

  private dataCommand(): string[] {
    const typed = [this.typed(), this.typed(), this.typed()];
    const rows = this.prng.pick([stringCommands, genericCommands, ...typed]);
    return withoutSoon(choose(this.orLater(rows, "data"), this));
  }

  private inline(): void {
    const [line, ...args] = this.prng.pick(inlineLines);
    this.steps.push({ kind: "inline", client: this.client, line, args });
  }

  private special(): void {
    const { prng, values } = this;
    const db = this.options.cluster ? 0 : prng.below(4);
    switch (prng.below(8)) {
      case 0:
        this.steps.push({ kind: "scan", db, options: this.scanOptions() });
        break;
      case 1:
        this.steps.push({ kind: "randomkey", db });
        break;
      case 2:
      case 3: {
        const key = prng.chance(0.6) ? values.key() : prng.pick(dumpedKeys);
        this.steps.push({ kind: "dump", db, key });
        break;
      }
      case 4:
        this.steps.push({ kind: "digest" });
        break;
      case 5:
        if (prng.chance(0.5)) this.expireNow();
        break;
      case 6:
        this.reset();
        break;
      default:
        this.add([prng.pick(helpCommands), "HELP"]);
    }
  }

  private scanOptions(): string[] {
    const { prng, values } = this;
    const options: string[] = [];
    if (prng.chance(0.5)) options.push("MATCH", values.pattern());
    if (prng.chance(0.5)) options.push("COUNT", String(1 + prng.below(100)));
    if (prng.chance(0.3)) options.push("TYPE", prng.pick(["string", "list"]));
    return options;
  }

  /** Lets a key expire that other clients may watch. */
  private expireNow(): void {
    const { prng, values } = this;
    const wanted = this.options.cluster ? 0 : prng.below(2);
    if (wanted !== this.database) this.steps.push(command(observer, "SELECT", String(wanted)));
    this.database = wanted;
    const key = values.key();
    const set = (...expiry: string[]): Step =>
      command(observer, "SET", key, values.value(), ...expiry);
    const kind = prng.below(4);
    if (kind === 0) this.steps.push(set("PX", "1"));
    else if (kind === 1) this.steps.push(set("PXAT", "1000"));
    else if (kind === 2) this.steps.push(set("EXAT", "1700000000"));
    // In PEXPIRE redis-server reads the clock twice. If the time is over in between, the key counts as deleted, not expired.
    else this.steps.push(command(observer, "PEXPIRE", key, "25"));
    this.steps.push({ kind: "sleep", ms: kind === 3 ? 28 : 4 });
    // The first command that accesses the expired key is fixed. Otherwise SCAN or RANDOMKEY might delete it in only one
    // of the servers.
    const first = prng.pick(onExpired).map((word) => (word === "KEY" ? key : word));
    this.steps.push(command(observer, ...first));
    this.steps.push(command(observer, "GET", key), command(observer, "DBSIZE"));
  }

  private reset(): void {
    const { prng } = this;
    const protocol = prng.chance(0.8) ? this.options.protocol : 5 - this.options.protocol;
    this.inMulti[this.client] = false;
    if (prng.chance(0.3)) this.add(["QUIT"]);
    else this.add(["RESET"]);
    this.add(["HELLO", String(protocol), ...(prng.chance(0.3) ? ["SETNAME", "two"] : [])]);
    if (protocol !== this.options.protocol && prng.chance(0.7)) {
      this.add(["CLIENT", "GETNAME"]);
      this.add(["HELLO", String(this.options.protocol)]);
    }
  }
}

/** Returns each row that makes data commands, with the names of the commands in a sample of its output. */
function sampleRows(): { make: Maker; names: Set<string> }[] {
  const prng = new Prng(1);
  const source = { prng, values: new Values(prng, false) };
  const help: Weighted = [1, (from) => [from.prng.pick(helpCommands), "HELP"]];
  return [...stringCommands, ...genericCommands, ...typeCommands, help].map(([, make]) => {
    const steps = Array.from({ length: 30 }, () => command(0, ...make(source)));
    return { make, names: new Set(steps.flatMap(commandsOf)) };
  });
}

let sampledRows: ReturnType<typeof sampleRows> | undefined;

/** Returns the rows that make one of these commands, with equal weights. */
function rowsMaking(wanted: readonly string[]): Weighted[] {
  sampledRows ??= sampleRows();
  return sampledRows
    .filter(({ names }) => wanted.some((name) => names.has(name)))
    .map(({ make }) => [1, make]);
}

function scansByType(step: Step): boolean {
  if (step.kind === "scan") return step.options.includes("TYPE");
  if (step.kind !== "command" || step.args[0]?.toLowerCase() !== "scan") return false;
  return step.args.some((arg) => arg.toLowerCase() === "type");
}

export function choose(rows: readonly Weighted[], source: Source): string[] {
  let total = 0;
  for (const [weight] of rows) total += weight;
  let at = (source.prng.uint32() / 0x1_0000_0000) * total;
  for (const [weight, make] of rows) {
    at -= weight;
    if (at < 0) return make(source);
  }
  return [];
}
