/**
 * Judges the CROSSSLOT replies of one plain client by the lists in `limits.ts`, and tells what the oracle must run so
 * that it stays in the same state. The oracle says which arguments are keys.
 */
import { slotOfKey } from "../cluster.ts";
import { nameOf } from "../step.ts";
import { lineOf } from "../tolerance.ts";
import {
  atomicCommands,
  endWatch,
  forAllShards,
  forAnyNode,
  laterAtomicCommands,
} from "./limits.ts";

/** `fault`: the reply is wrong. `instead`: the command was rightly refused, and the oracle runs this in its place. */
export type Verdict = { readonly fault: string } | { readonly instead: readonly string[] };

const nothing = { instead: ["ECHO", "refused"] };
/** Any error while a command is queued aborts the transaction. */
const abort = { instead: ["ECHO"] };
const discard = { instead: ["DISCARD"] };
const needless = { fault: "no CROSSSLOT: the keys are in one slot" };
const missing = { fault: "CROSSSLOT: the keys are in several slots" };

export class Refusals {
  private watched: number[] = [];
  /** The slots of the open transaction. */
  private queued: number[] | undefined;
  private hasCommandForThisNode = false;
  private mayHaveLostWatch = false;

  /** Adds the names of refused commands to `refused`. */
  constructor(private readonly refused: Set<string>) {}

  /** Returns undefined if the oracle must run the command, and give the same reply. */
  judge(args: readonly string[], keys: readonly string[], reply: string): Verdict | undefined {
    const name = nameOf(args);
    const isRefused = reply.startsWith("-CROSSSLOT ");
    // A shard channel has a slot, but is no key.
    const slots = (name === "spublish" ? args.slice(1, 2) : keys).map(slotOfKey);
    const verdict =
      this.queued === undefined
        ? this.alone(name, slots, reply)
        : this.inTransaction(args, slots, reply, this.queued);
    if (isRefused && (this.queued === undefined || name === "exec")) this.refused.add(name);
    const hasRun = !reply.startsWith("-") || name === "exec";
    const ends = this.queued === undefined ? /^(?:unwatch|reset)$/ : /^(?:exec|discard|reset)$/;
    if ((hasRun && ends.test(name)) || (name === "exec" && reply.startsWith("-EXECABORT"))) {
      this.watched = [];
      this.queued = undefined;
      this.hasCommandForThisNode = this.mayHaveLostWatch = false;
    } else if (hasRun && name === "multi") this.queued = [];
    else if (hasRun && name === "watch") this.watched.push(...slots);
    else if (hasRun && endWatch.has(name)) this.mayHaveLostWatch = this.watched.length > 0;
    return verdict;
  }

  private alone(name: string, slots: readonly number[], reply: string): Verdict | undefined {
    // COMMAND GETKEYS guesses the keys of a malformed XREAD. The oracle must give the same error.
    if (name.startsWith("xread") && reply.startsWith("-ERR ")) return undefined;
    const isRefused = reply.startsWith("-CROSSSLOT ");
    const isAtomic = atomicCommands.has(name) || laterAtomicCommands.has(name);
    const crosses = areSeveral(name === "watch" ? [...this.watched, ...slots] : slots);
    if (!isRefused) return isAtomic && crosses && slots.length > 0 ? missing : undefined;
    if (!isAtomic) return { fault: "no CROSSSLOT: the command is not in the list" };
    return crosses ? nothing : needless;
  }

  private inTransaction(
    args: readonly string[],
    slots: readonly number[],
    reply: string,
    queued: number[],
  ): Verdict | undefined {
    const name = nameOf(args);
    const isRefused = reply.startsWith("-CROSSSLOT ");
    if (name === "exec") {
      const all = [...this.watched, ...queued];
      if (isRefused) return areSeveral(all) ? discard : needless;
      if (areSeveral(all) && reply.startsWith("*")) return missing;
      if (this.mayHaveLostWatch && /^(?:\*-1|_)\r/.test(reply)) return discard;
      const isMisplaced = /^-EXECABORT .* cannot run on the shard/.test(reply);
      return isMisplaced && this.hasCommandForThisNode ? discard : undefined;
    }
    const crosses = areSeveral(slots) || forAllShards.test(lineOf(args));
    if (isRefused) return crosses ? abort : needless;
    if (reply !== "+QUEUED\r\n") return undefined;
    queued.push(...slots);
    this.hasCommandForThisNode ||= slots.length === 0 && !forAnyNode.has(name);
    return crosses ? missing : undefined;
  }
}

function areSeveral(slots: readonly number[]): boolean {
  return new Set(slots).size > 1;
}
