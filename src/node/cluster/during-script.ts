/** Decides which bus messages and effects `ClusterRuntime` may handle while a long Lua script runs. */
import type { BusMessage } from "../../cluster/bus/message.ts";
import type { ClusterEffect } from "../../cluster/effects.ts";
import type { BareNode } from "../bare-node.ts";

/** The effects that may run during a script, because they change neither the data nor who may write it. */
const harmless: ReadonlySet<ClusterEffect["kind"]> = new Set([
  "saveConfig",
  "openLink",
  "closeLink",
  "send",
  "sendShortPing",
  "deliverPublish",
  "deliverModule",
  "reply",
  "log",
]);

/**
 * Lets a node answer pings and vote during a long-running script, but defers changes to its data, slots and role until
 * the script ends.
 */
export class DuringScript {
  private readonly held: ClusterEffect[] = [];

  /** `onEnded` is called after a script during which effects were held. */
  constructor(
    private readonly node: BareNode,
    private readonly onEnded: () => void,
  ) {}

  get isActive(): boolean {
    return this.node.scripts.current?.isBusy === true;
  }

  /** Returns the messages that the core may handle now. */
  admit(messages: readonly BusMessage[]): readonly BusMessage[] {
    if (!this.isActive) return messages;
    // Ignore requests for a manual failover, and let them time out. The replica needs our final offset, which the
    // script's writes will still change.
    return messages.filter(({ body }) => body.type !== "mfStart");
  }

  /** If the effect must wait until the script ends, queues it and returns true. */
  holds(effect: ClusterEffect): boolean {
    if (harmless.has(effect.kind) || !this.isActive) return false;
    if (this.held.push(effect) === 1) this.node.execution.onTurnEnd(this.onEnded);
    return true;
  }

  /** Returns the effects that have waited, if the script has ended. */
  takeHeld(): ClusterEffect[] {
    return this.held.length === 0 || this.isActive ? [] : this.held.splice(0);
  }
}
