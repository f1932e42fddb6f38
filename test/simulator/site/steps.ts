/** Performs the keeper's steps and commands on simulated nodes, as `src/keeper/effects.ts` describes them. */
import { unreachable } from "../../../src/base/assert.ts";
import type { AdminCommand } from "../../../src/cluster/events.ts";
import { manualFailoverTimeoutMs } from "../../../src/cluster/limits.ts";
import type { Step } from "../../../src/keeper/effects.ts";
import { moveDurably } from "./durable-move.ts";
import { Move } from "./move.ts";
import type { BoxNode } from "./node.ts";

type OnEnd = (problem?: string) => void;

const pollMs = 50;
const releasedWithinMs = 5000;
const hasChanged = "the node has changed";

export function performStep(
  node: BoxNode,
  step: Exclude<Step, { kind: "restart" | "setAside" }>,
  onEnd: OnEnd,
): void {
  switch (step.kind) {
    case "replicate": {
      const command = { kind: "replicate", nodeId: step.primaryId, dbEmpty: true } as const;
      onEnd(node.isEmptyPrimary ? node.order(command) : hasChanged);
      return;
    }
    case "release":
      node.cluster.invariants.forget(node.id);
      if (node.primaryId !== step.primaryId) onEnd(hasChanged);
      else release(node, node.cluster.nowMs + releasedWithinMs, onEnd);
      return;
    case "failover": {
      const problem = node.order({ kind: "failover", mode: "normal" });
      if (problem !== undefined) onEnd(problem);
      else awaitPromotion(node, node.cluster.nowMs + manualFailoverTimeoutMs, onEnd);
      return;
    }
    case "move": {
      const target = node.peers.find(({ id }) => id === step.targetId);
      if (target === undefined || node.state.find(target.id) === null) onEnd("Unknown node");
      else if (node.core.durable !== null) moveDurably(node, target, step.slots, onEnd);
      else new Move(node, target, step.slots, onEnd).start();
      return;
    }
    case "claim": {
      const bounds = step.slots.flatMap(({ first, last }) => [`${first}`, `${last}`]);
      onEnd(node.order({ kind: "addSlotsRange", bounds }));
      return;
    }
    case "removeNode":
      if (node.isEmptyPrimary) node.box.removeNode(node);
      onEnd(node.isDeleted ? undefined : hasChanged);
      return;
    default:
      unreachable(step);
  }
}

/** Repeats the command as a box does, because a durable replica must first be removed from its shard's members. */
function release(node: BoxNode, deadlineMs: number, onEnd: OnEnd): void {
  const { cluster } = node;
  const problem = node.up ? node.order({ kind: "replicateNoOne" }) : "the node is down";
  if (!problem?.includes("TRYAGAIN") || cluster.nowMs > deadlineMs) onEnd(problem);
  else cluster.after(pollMs, () => release(node, deadlineMs, onEnd));
}

function awaitPromotion(node: BoxNode, deadlineMs: number, onEnd: OnEnd): void {
  const { cluster } = node;
  if (node.state.myself.isPrimary) onEnd();
  else if (cluster.nowMs > deadlineMs) onEnd("the failover has timed out");
  else cluster.after(pollMs, () => awaitPromotion(node, deadlineMs, onEnd));
}

export function commandOf(words: readonly string[]): AdminCommand {
  const [, name, first = "", second = "", third = null] = words;
  if (name === "MEET") return { kind: "meet", ip: first, port: second, busPort: third };
  if (name === "ADDSLOTSRANGE") return { kind: "addSlotsRange", bounds: words.slice(2) };
  if (name === "FORGET") return { kind: "forget", nodeId: first };
  if (first === "OUTRANK") return { kind: "outrank" };
  if (first === "TAKEOVER") return { kind: "failover", mode: "takeover" };
  if (first === "LOSE-DATA") return { kind: "acceptLoss" };
  throw new Error(`the simulator does not know ${words.join(" ")}`);
}
