/** Measures the processor time of one shape at one size on one target, a round at a time. */
import { readFileSync } from "node:fs";
import { type Argument, RespClient } from "../../support/clients/resp-client.ts";
import { pace } from "../../support/run/time.ts";
import type { Target } from "./interfaces.ts";
import { respSender, type Sender, senderTo } from "./senders.ts";
import { type Load, MODEL_KEY, type Shape } from "./shapes.ts";

const ROUND_MICROS = 5000;
const FIRST_CALLS = 4;
const FREEING_MS = 30;

export class Meter {
  private calls = 0;
  private send = async (): Promise<void> => {};
  private dump: Argument = "";
  private readonly create: () => Promise<void>;

  private constructor(
    private readonly target: Target,
    private readonly shape: Shape,
    private readonly load: Load,
    private readonly admin: Sender,
    private readonly sender: Sender,
  ) {
    this.create = admin.prepare(load.setUp);
  }

  /** Creates the data. Returns undefined if the target refuses the shape. */
  static async open(target: Target, shape: Shape, size: number): Promise<Meter | undefined> {
    const admin = await respSender(target.port);
    const meter = new Meter(target, shape, shape.loadOf(size), admin, await senderTo(target));
    await meter.create();
    if (shape.needsDump) meter.dump = await dumpOfModel(target);
    if (await meter.sender.accepts(meter.load.commandsOf(0, meter.dump))) return meter;
    await meter[Symbol.asyncDispose]();
    return undefined;
  }

  /** Lengthens the pipeline until a round takes long enough. This also warms the server up. */
  async calibrate(): Promise<void> {
    if (this.calls === 0) this.setCalls(FIRST_CALLS);
    for (;;) {
      const fitting = Math.min(this.load.callsMax, Math.ceil(ROUND_MICROS / (await this.round())));
      if (fitting <= this.calls * 1.5) return;
      this.setCalls(fitting);
    }
  }

  private setCalls(calls: number): void {
    const all = Array.from({ length: calls }, (_, at) => this.load.commandsOf(at, this.dump));
    this.calls = calls;
    this.send = this.sender.prepare(all.flat());
  }

  /** Returns the microseconds for each call. */
  async round(): Promise<number> {
    if (this.shape.changesData) await this.create();
    const before = await this.settledCpuMs();
    await this.send();
    return (((await this.settledCpuMs()) - before) * 1000) / this.calls;
  }

  /**
   * Waits until the servers sleep: the kernel adds the time of a running thread only at a tick. Mostly only their first threads
   * count, because a round is too short for the runtime's compilers to finish. But the peers free values on another one.
   */
  private async settledCpuMs(): Promise<number> {
    const { servers } = this.target;
    const { freesValues } = this.shape;
    const isRunning = ({ pid }: { pid: number }) =>
      readFileSync(`/proc/${pid}/stat`, "latin1").includes(") R ");
    if (freesValues) await pace(FREEING_MS);
    while (servers.some(isRunning)) await pace(1);
    return servers.reduce((sum, each) => sum + (freesValues ? each.cpuMs : each.mainCpuMs), 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.admin.prepare(this.load.tearDown)();
    this.admin[Symbol.dispose]();
    this.sender[Symbol.dispose]();
  }
}

async function dumpOfModel({ port }: Target): Promise<Argument> {
  const client = await RespClient.connect({ port }, { binary: true });
  return (await client.must("DUMP", MODEL_KEY).finally(() => client.close())) as Uint8Array;
}
