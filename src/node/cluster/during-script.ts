import type { BusMessage } from "../../cluster/bus/message.ts";
import type { ClusterEffect } from "../../cluster/effects.ts";
import type { BareNode } from "../bare-node.ts";

/** Effects that do not concern the data, nor who may change it. */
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

/** The node answers and votes while a script runs long. But its data, slots and role stay until the script has ended. */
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
    // A manual failover needs the final offset, which the script's writes will change. It times out instead.
    return messages.filter(({ body }) => body.type !== "mfStart");
  }

  /** Returns true, and keeps the effect, if it must wait. */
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
