import { Frame, KeyEvent, type Notify } from "../../../assembly/abi.ts";
import { latin1Text } from "../../base/bytes/bytes.ts";
import { quote } from "../../config/quoting.ts";
import { faultOf } from "../../engine/load-failure.ts";
import type { Client } from "../clients/client.ts";
import type { KeyEventSink } from "../pubsub/key-events.ts";
import { isAfterReply } from "../pubsub/notification-order.ts";
import type { LoggedCommand } from "../stats/command-log.ts";
import type { ExecutionParts } from "./parts.ts";

/** Dispatches each key event produced by an engine call to the component that handles it. */
export class EventReaders implements KeyEventSink {
  flushed: "one" | "all" | undefined;

  constructor(
    private readonly node: ExecutionParts,
    private readonly replies: { sendReplies(client: Client): void },
    /** The client whose replies are about to be sent. */
    private readonly client: Client | undefined,
  ) {}

  onFlushed(isAll: boolean): void {
    if (this.flushed !== "all") this.flushed = isAll ? "all" : "one";
  }

  onReady(database: number, key: Uint8Array): void {
    this.node.clients.blocked.noteReady(database, key);
  }

  onInvalidated(key: Uint8Array, writer: number, readers: readonly number[]): void {
    this.node.tracking.onInvalidated(key, writer, readers);
  }

  onChanged(key: Uint8Array, writer: number): void {
    this.node.tracking.onChanged(key, writer);
  }

  onReplaced(database: number): void {
    this.node.tracking.invalidateAll();
    this.node.diagnostics.hotKeys.forget((it) => database < 0 || it.database === database);
  }

  onSampled(database: number, key: Uint8Array): void {
    this.node.diagnostics.hotKeys.add(database, latin1Text(key));
  }

  onSlotUsed(slot: number, bytesIn: number, bytesOut: number): void {
    const { slotUsage } = this.node.diagnostics;
    slotUsage.add(slot, slotUsage.engineMicroseconds, bytesIn, bytesOut);
  }

  onLarge(kind: KeyEvent, bytes: number, command: LoggedCommand): void {
    const { client: runner, nowMs } = this.node.clients.call;
    const { largeRequests, largeReplies } = this.node.diagnostics;
    const log = kind === KeyEvent.LargeRequest ? largeRequests : largeReplies;
    if (runner !== undefined) log.add(runner, nowMs, bytes, command);
  }

  onDenied(details: number, name: Uint8Array): void {
    const runner = this.client ?? this.node.clients.call.client;
    if (runner !== undefined) this.node.access.onDenied(runner, details, name);
  }

  onRefused(type: number, key: Uint8Array): void {
    const { log } = this.node;
    log.verbose(`RESTORE of key ${log.userData(quote(latin1Text(key)))}: ${faultOf(type)}`);
  }

  onSplitRule(destination: Uint8Array): void {
    const { log } = this.node;
    log.warning(
      `The time series ${log.userData(quote(latin1Text(destination)))} gets no more samples, ` +
        "because the source of its rule is in another shard. " +
        "Give both keys the same hash tag, and create the rule again. Other rules may have stopped, too.",
    );
  }

  onCommand(kind: KeyEvent, database: number, argv: readonly Uint8Array[]): void {
    const { clients, engine, monitors } = this.node;
    const runner = clients.call.client;
    if (runner === undefined) return;
    // A client that monitors itself gets its reply first.
    if (runner.isMonitor && this.client === runner && engine.replies.length > 0)
      this.replies.sendReplies(runner);
    monitors.onRecord(kind, runner, database, argv);
  }

  onNotify(database: number, key: Uint8Array, _kind: Notify, event: string): void {
    const { client } = this;
    const { engine, publisher } = this.node;
    // A subscriber's events are taken after each of its commands.
    if (
      client?.kind === "pubsub" &&
      engine.frameWord(Frame.InsideExec) === 0 &&
      engine.replies.length > 0
    ) {
      const firstByte = engine.memory.bytes[engine.replies.address] as number;
      if (isAfterReply(engine.frameWord(Frame.CommandId), event, firstByte))
        this.replies.sendReplies(client);
    }
    publisher.notify(database, key, event);
  }
}
