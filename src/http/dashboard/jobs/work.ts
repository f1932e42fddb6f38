/**
 * `Work`, the context of a running dashboard action. The action uses it to send commands to nodes and to report its
 * progress.
 */
import { jobLineLengthMax, jobLinesMax, jobPollMs, jobStallMsMax } from "../../../base/limits.ts";
import { printableUnicode } from "../../../base/text/printable.ts";
import type { Job, Words } from "../../../dashboard/protocol.ts";
import type { Fleet, FleetNode } from "../../../deployment/fleet.ts";
import type { RunningTool } from "../../../io/process/own-tool.ts";
import type { BareNode } from "../../../node/bare-node.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { StartTool } from "../../context.ts";
import type { Visitor } from "../visitor.ts";

export interface WorkModules {
  readonly node: Pick<BareNode, "clock" | "system">;
  /** Only for a cluster. */
  readonly startTool?: StartTool | undefined;
}

/** Ends a job. Its text is one sentence for the user. */
export class JobFailure extends Error {}

export class Work {
  summary = "Starting.";
  progress: Job["progress"] = null;
  readonly lines: string[] = [];
  /** Why the job shall end early. */
  stopReason: string | undefined;
  /** Set while the tool runs. */
  tool: RunningTool | undefined;
  private advancedMs: number;

  constructor(
    readonly fleet: Fleet,
    readonly visitor: Visitor,
    readonly modules: WorkModules,
  ) {
    this.advancedMs = this.nowMs;
  }

  get nowMs(): number {
    return this.modules.node.clock.monotonicMs();
  }

  get isStalled(): boolean {
    return this.nowMs - this.advancedMs > jobStallMsMax;
  }

  advance(progress: NonNullable<Job["progress"]>): void {
    if (progress.done !== this.progress?.done) this.advancedMs = this.nowMs;
    this.progress = progress;
  }

  /** Adds a line of Unicode to the details. */
  note(line: string): void {
    this.lines.push(line.slice(0, jobLineLengthMax));
    if (this.lines.length > jobLinesMax) this.lines.shift();
  }

  stop(reason: string): void {
    if (this.stopReason === undefined) this.tool?.signal("SIGTERM");
    this.stopReason ??= reason;
  }

  /** Returns the reply, also if it is an error; undefined if the node does not answer. */
  async tryAsk(address: string, words: Words): Promise<Reply | undefined> {
    const replies = await this.visitor.ask(address, [words]);
    if (Array.isArray(replies)) return replies[0];
    return replies.code === "silent" ? undefined : { type: "error", text: replies.text, items: [] };
  }

  /** An error reply or silence ends the job. */
  async ask(node: Pick<FleetNode, "address" | "label">, ...words: string[]): Promise<Reply> {
    const reply = await this.tryAsk(node.address, words);
    if (reply !== undefined && reply.type !== "error") return reply;
    throw failureOf(node, words[0]!, reply);
  }

  /** Asks until the answer is yes. Returns false if it is still no after `withinMs`. Throws if the job is stopped. */
  async until(isDone: () => Promise<boolean>, withinMs = jobStallMsMax): Promise<boolean> {
    const deadline = this.nowMs + withinMs;
    while (!(await isDone())) {
      if (this.stopReason !== undefined) throw new JobFailure(this.stopReason);
      if (this.nowMs > deadline) return false;
      await new Promise<void>((wake) => this.modules.node.system.after(jobPollMs, wake));
    }
    return true;
  }
}

export function failureOf(
  { label }: Pick<FleetNode, "label">,
  command: string,
  reply: Reply | undefined,
): JobFailure {
  if (reply === undefined) return new JobFailure(`${label} does not answer.`);
  const reason = printableUnicode(reply.text.slice(0, jobLineLengthMax)).replace(/^ERR |\.$/g, "");
  return new JobFailure(`${label} has refused ${command}: ${reason}.`);
}
