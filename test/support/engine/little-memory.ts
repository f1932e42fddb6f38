/**
 * An engine with little memory, and a second one with enough memory that replays the journal of the first. Both must
 * have the same data set, even when the first one refuses commands or completes them only partly.
 */
import { ClientFlag, Yield } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { Prng } from "../../../src/base/prng.ts";
import type { Engine } from "../../../src/engine/engine.ts";
import type { MovingKey } from "../../../src/engine/key-transfer.ts";
import { decode, encode, type Instance, type Reply, Session, startEngine } from "./harness.ts";
import { type Build, entry } from "./unit-module.ts";

/** More databases than random commands select. */
export const databases = 20;
const oom = "OOM ";
/** What a refused command may still do: remove expired or evicted keys. */
const removals = new Set(["SELECT", "MULTI", "EXEC", "DEL", "UNLINK"]);

/**
 * Wraps the build's functions: records their names when they are called and, in the build with assertions, checks
 * that each has asked for the memory that it allocates.
 */
function asking(build: Build, called: Set<string>): Build {
  const begin = entry(build, "beginCheckedAllocations");
  const end = entry(build, "endCheckedAllocations");
  const exports: Build["exports"] = {};
  for (const [name, value] of Object.entries(build.exports)) {
    exports[name] = value;
    if (typeof value !== "function") continue;
    exports[name] = (...values) => {
      called.add(name);
      if (name === "init") return value(...values);
      begin();
      const result = value(...values);
      end();
      return result;
    };
  }
  return { ...build, exports };
}

export class PressedEngine {
  readonly prng: Prng;
  readonly instance: Instance;
  private readonly plain: Build;
  private readonly replica: Instance;
  private readonly link: Session;
  private readonly clients: Session[];
  private readonly ballast: number[] = [];
  /** Names of the engine functions that the host has called. */
  readonly called = new Set<string>();
  readonly counts = { refused: 0, closed: 0, answered: 0, blocked: 0 };
  /** The running snapshot, and the last complete one. */
  readonly image: { running: boolean; parts: Buffer[]; whole?: Buffer } = {
    running: false,
    parts: [],
  };
  /** The key that is being sent away. */
  moving: MovingKey | undefined;
  nowMs = 1_700_000_000_000;

  constructor(builds: { readonly pressed: Build; readonly replica: Build }, seed: number) {
    this.prng = new Prng(seed);
    this.plain = builds.pressed;
    this.instance = startEngine(asking(builds.pressed, this.called), databases, seed);
    entry(this.instance.build, "limitMemory")(1200);
    this.replica = startEngine(builds.replica, databases, seed + 1);
    this.engine.setSetting(Setting.Journal, 1);
    this.replica.engine.setSetting(Setting.Replica, 1);
    this.link = new Session(this.replica, { flags: ClientFlag.Primary });
    this.clients = [0, 1, 2].map(() => this.connect());
  }

  get engine(): Engine {
    return this.instance.engine;
  }

  get twin(): Engine {
    return this.replica.engine;
  }

  private connect(): Session {
    return new Session(this.instance, { nowMs: this.nowMs, host: (argv) => this.host(argv) });
  }

  /** Calls the engine functions that host commands use to inspect keys. */
  private host(argv: readonly string[]): string {
    const { engine, prng } = this;
    if (argv.length > 2 && prng.chance(0.5)) {
      engine.debug.inspect(2, { serialize: prng.chance(0.5) });
      engine.debug.digestValue(0, 2);
    }
    return "+HOST\r\n";
  }

  /** Lets only the next `count` checks for memory succeed; undefined removes the limit. */
  answer(count?: number): void {
    entry(this.plain, "limitMemoryChecks")(count ?? 0xffff_ffff);
  }

  /** Allocates memory until only about `bytes` are left, in addition to the reserve for small objects. */
  leave(bytes: number): void {
    this.release();
    const canAllocate = entry(this.plain, "canAllocate");
    for (let size = 16 << 20; size >= 16_384; size >>= 1) {
      while (canAllocate(bytes + size) === 1) {
        this.ballast.push(entry(this.plain, "alloc")(size));
      }
    }
  }

  /** Frees this memory and removes the limit on checks. */
  relieve(): void {
    this.release();
    this.answer();
  }

  private release(): void {
    for (const ptr of this.ballast.splice(0)) entry(this.plain, "free")(ptr);
  }

  /** Runs one command. It must have one reply, or the connection must be closed. */
  run(client: number, argv: readonly string[]): Reply | undefined {
    return this.feed(client, encode(argv), argv[0] ?? "");
  }

  feed(index: number, bytes: Uint8Array, name: string): Reply | undefined {
    const session = this.clients[index] as Session;
    if (!this.isFree(session)) return undefined;
    return this.outcome(this.ask(index, bytes), name);
  }

  private ask(index: number, bytes: Uint8Array): Session {
    const session = this.clients[index] as Session;
    session.nowMs = this.nowMs;
    return session.feed(bytes);
  }

  private outcome(session: Session, name: string): Reply | undefined {
    const journal = this.follow();
    const text = session.raw();
    if (session.closed) {
      this.counts.closed++;
      this.reconnect(session);
      return undefined;
    }
    if (session.parkedOn !== undefined) {
      this.counts.blocked++;
      return undefined;
    }
    const replies = decode(text);
    if (replies.length !== 1) throw new Error(`${name}: ${replies.length} replies`);
    this.counts.answered++;
    const [reply] = replies;
    if (isRefusal(reply)) {
      this.counts.refused++;
      const writes = decode(journal).map((written) => (written as string[])[0] ?? "");
      if (!writes.every((written) => removals.has(written))) {
        throw new Error(`${name} was refused and did ${writes.join(" ")}`);
      }
    }
    return reply;
  }

  private reconnect(session: Session): void {
    const index = this.clients.indexOf(session);
    session.free();
    try {
      this.clients[index] = this.connect();
    } catch {
      // There is no memory for a new client.
      this.relieve();
      this.clients[index] = this.connect();
    }
  }

  /** Returns whether the client can run a command. A blocked client is served now, or its timeout ends. */
  private isFree(session: Session): boolean {
    if (session.parkedOn === undefined) return true;
    session.nowMs = this.nowMs;
    if (session.parkedOn === Yield.Paused) session.resume();
    else if (this.prng.chance(0.7)) session.serve();
    else session.skip("*-1\r\n");
    this.follow();
    if (session.parkedOn !== undefined) return false;
    session.raw();
    if (session.closed) this.reconnect(session);
    return true;
  }

  /** Replays the journal on the replica and returns it. */
  follow(): string {
    const session = this.clients[0] as Session;
    session.take();
    const journal = this.clients.map((client) => client.journalText()).join("");
    this.link.nowMs = this.nowMs;
    this.link.feed(Buffer.from(journal, "latin1"));
    const said = this.link.raw();
    if (said !== "" || this.link.closed) {
      throw new Error(`the replica says ${said.slice(0, 200)} to ${journal.slice(0, 200)}`);
    }
    return journal;
  }
}

export function isRefusal(reply: Reply | undefined): boolean {
  return (
    typeof reply === "object" && reply !== null && "error" in reply && reply.error.startsWith(oom)
  );
}
