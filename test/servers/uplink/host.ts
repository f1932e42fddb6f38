/** A simulated machine of the uplink's model. It runs a real server, with real files on a disk that can lose power. */
import { luaModule } from "../../../src/io/wasm/lua-module.ts";
import type { Node } from "../../../src/node/node.ts";
import { loadDataset } from "../../../src/server/load-data.ts";
import { type Call, connectClient, createServer } from "../persistence/simulated-server.ts";
import { VolatileDisk } from "../persistence/volatile-disk.ts";
import { type Machine, Process, type Runtime } from "./runtime.ts";

/** The value of `appendfsync`, or `snapshots` for a server without an append-only file. */
export type Storage = "always" | "everysec" | "no" | "snapshots";
export const endings = ["shutdown", "kill", "power cut"] as const;

const lua = luaModule();

export class Host implements Machine {
  clockErrorMs = 0;
  /** How much longer than usual a sync in the background takes. */
  syncDelayMs = 0;
  readonly disk: VolatileDisk;
  process: Process;
  /** Undefined while the server is down. */
  node: Node | undefined;
  private client: Call | undefined;

  /** `users` has the arguments of ACL SETUSER for each user. */
  constructor(
    private readonly runtime: Runtime,
    readonly name: string,
    readonly port: number,
    readonly storage: Storage,
    private readonly users: readonly string[],
  ) {
    const { noise } = runtime;
    this.disk = new VolatileDisk(noise, (action) =>
      this.process.after(this.syncDelayMs + noise.below(300), action),
    );
  }

  get wallMs() {
    return this.runtime.nowMs + this.clockErrorMs;
  }

  start() {
    const { runtime } = this;
    this.syncDelayMs = 0;
    this.disk.isFull = false;
    this.disk.turnOn(Infinity);
    this.process = new Process(runtime, this.name, this);
    runtime.within(this.process, () => this.load());
    runtime.run(60_000, () => this.node !== undefined);
    for (const user of this.users) this.must("ACL", "SETUSER", ...user.split(" "));
  }

  stop(ending: (typeof endings)[number]) {
    if (ending === "shutdown")
      this.call("SHUTDOWN", this.storage === "snapshots" ? "SAVE" : "NOSAVE");
    this.process.kill();
    this.disk.turnOn(Infinity, ending !== "power cut");
    this.disk.losePower();
    this.node = undefined;
    this.client = undefined;
  }

  /** Runs a command without letting time pass. Returns an error if the server refuses it or does not reply. */
  call(...words: (string | number)[]) {
    let reply: unknown;
    if (this.node !== undefined)
      this.runtime.within(this.process, () => {
        this.client ??= connectClient(this.node);
        this.client(words, (value) => (reply = value));
      });
    if (reply !== undefined) return reply;
    this.client = undefined;
    return new Error("no reply");
  }

  must(...words: (string | number)[]) {
    const reply = this.call(...words);
    if (reply instanceof Error)
      throw new Error(`${this.name}: ${words.join(" ")}: ${reply.message}`);
    return reply;
  }

  private load() {
    const { runtime, process, storage } = this;
    const clock = {
      monotonicMs: () => runtime.nowMs,
      steadyMs: () => runtime.nowMs,
      get wallOffsetMs() {
        return process.machine.clockErrorMs;
      },
      wallMs: (monotonicMs: number) => Math.floor(monotonicMs) + this.clockErrorMs,
      nowMs: () => this.wallMs,
      nowMicroseconds: () => this.wallMs * 1000,
      resync: () => undefined,
    };
    const { node, services } = createServer(
      { clock, after: (ms, action) => process.after(ms, action) },
      {
        random: runtime.noise,
        log: [],
        cronMs: 1000,
        system: {
          luaModule: () => lua,
          wakeCron: () => undefined,
          totalMemoryBytes: 2 ** 32,
          loopCounts: { turns: 0, busyMs: 0 },
        },
        configure: (configuration) => {
          configuration.overwrite("port", this.port);
          configuration.overwrite("appendonly", storage !== "snapshots");
          if (storage !== "snapshots") configuration.overwrite("appendfsync", storage);
        },
      },
    );
    loadDataset(node, services, (fault, history) => {
      if (fault) throw new Error(`${this.name} does not start: ${fault.lines.join("\n")}`);
      node.replication.begin(history);
      this.node = node;
    });
  }
}
