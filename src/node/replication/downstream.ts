import { Family, SnapshotForm, Stat } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { unreachable } from "../../base/assert.ts";
import { latin1Text } from "../../base/bytes/bytes.ts";
import { type BuiltInModule, builtInModules } from "../../base/redis/built-in-modules.ts";
import type { ReplicationEffect, ReplicationEvent } from "../../replication/events.ts";
import type { Demands } from "../../replication/readers.ts";
import type { BareNode } from "../bare-node.ts";
import type { Client } from "../clients/client.ts";
import { type HostCommand, type HostReply, noReply } from "../host-command.ts";
import { families, needsValkeySignature, warnOfLaterTypes } from "../persistence/family.ts";
import { rdbWithoutData, snapshotHeader } from "../persistence/header.ts";
import type { SnapshotSink, Snapshots } from "../persistence/snapshots.ts";
import type { ReplicaOutputs } from "./outputs.ts";

type EffectOf<Kind extends ReplicationEffect["kind"]> = Extract<ReplicationEffect, { kind: Kind }>;

type DownstreamEffect = EffectOf<
  | "send"
  | "close"
  | "replicaAttached"
  | "streamReady"
  | "startSnapshot"
  | "abortSnapshot"
  | "sendSpool"
  | "releaseSpool"
>;

/**
 * Connects the replication core to our replicas and to other clients that send replication commands. Handles their
 * commands, snapshots and disconnections.
 */
export class Downstream {
  /** IDs of the clients that have sent a command to the replication core, which must be told when they disconnect. */
  private readonly knownClientIds = new Set<number>();
  /**
   * The command being executed, if any. What the core sends to this command's client is appended to that client's
   * pending replies.
   */
  private call: HostCommand | undefined;
  /** Id of the running snapshot for replicas; 0 if there is none. */
  private snapshotId = 0;
  /** The replica names in the last warning from `warnOfLaterCommands`, kept to avoid repeating it. */
  private warnedOf = "";
  /** For each module, the replica names in the last warning from `warnOfModules`, kept to avoid repeating it. */
  private readonly namedForModule = new Map<BuiltInModule, string>();
  /** One bit for each type of a module that this process has written or sent. */
  private writtenTypes = 0;

  constructor(
    private readonly node: BareNode,
    private readonly outputs: ReplicaOutputs,
    private readonly modules: {
      readonly snapshots: Snapshots;
      readonly dispatch: (event: ReplicationEvent) => void;
      /** Called when a replica can take more of the stream. */
      readonly onDrained: () => void;
      readonly olderReplicas: () => readonly string[];
      readonly replicasWithout: (module: BuiltInModule) => readonly string[];
      readonly unknownReaders: (snapshotId: number) => readonly string[];
      readonly streamDatabase: () => number;
    },
  ) {
    node.lifecycle.closed.add((client) => this.onClientClosed(client));
    node.lifecycle.replicaDrained.add((client) => {
      outputs.onDrained(client);
      modules.onDrained();
    });
    node.execution.replicaNewline.add(({ id }) =>
      modules.dispatch({ kind: "replicaNewline", clientId: id }),
    );
  }

  /** Passes a client's command to the core, which sends the reply. */
  onCall(call: HostCommand, event: ReplicationEvent): HostReply {
    this.knownClientIds.add(call.client.id);
    this.call = call;
    this.modules.dispatch(event);
    this.call = undefined;
    return noReply;
  }

  private onClientClosed(client: Client): void {
    if (!this.knownClientIds.delete(client.id)) return;
    this.outputs.forget(client);
    this.modules.dispatch({ kind: "clientClosed", clientId: client.id });
    this.modules.snapshots.resume();
  }

  perform(effect: DownstreamEffect): void {
    const { outputs } = this;
    switch (effect.kind) {
      case "send":
        this.send(effect.clientId, effect.bytes);
        return;
      case "close":
        this.close(effect.clientId, effect.afterOutput);
        return;
      case "replicaAttached":
        this.attach(effect.clientId);
        return;
      case "streamReady":
        outputs.beginStream(effect.clientId);
        return;
      case "startSnapshot":
        this.startSnapshot(effect);
        return;
      case "abortSnapshot":
        if (this.snapshotId === effect.snapshotId) this.modules.snapshots.abort();
        outputs.releaseSpool(effect.snapshotId);
        return;
      case "sendSpool":
        outputs.sendSpool(effect.clientId, effect.snapshotId);
        return;
      case "releaseSpool":
        outputs.releaseSpool(effect.snapshotId);
        return;
      default:
        unreachable(effect);
    }
  }

  private send(clientId: number, bytes: Uint8Array): void {
    const client = this.node.clients.get(clientId);
    if (client === undefined) return;
    if (client.kind === "replica") {
      this.outputs.send(client, bytes);
    } else if (client === this.call?.client) {
      if (bytes[0] === 0x2d) {
        this.node.diagnostics.stats.countError(errorCode(bytes));
        this.node.diagnostics.commandStats.of(this.call.row.fullName).failed++;
      }
      this.node.engine.replies.append(bytes);
    } else {
      client.link.send(bytes, 0, bytes.length);
    }
  }

  private attach(clientId: number): void {
    const client = this.node.clients.get(clientId);
    if (client !== undefined) this.outputs.attach(client);
    // This setting stays on after the older replica disconnects, because it may return and resume from the backlog.
    if (this.modules.olderReplicas().length > 0)
      this.node.engine.setSetting(Setting.OlderReplicas, 1);
  }

  /** Called periodically. Warns if clients use stream commands that some replicas may be too old to support. */
  warnOfLaterCommands(): void {
    const { engine, log } = this.node;
    if (engine.counters.takeStat(Stat.LaterEffect) === 0) return;
    const names = this.modules.olderReplicas().join(", ");
    if (names === "" || names === this.warnedOf) return;
    this.warnedOf = names;
    log.warning(
      "Clients use idempotent XADD, XCFGSET or XNACK, which only Atoll and Redis 8.8 support. " +
        `These replicas receive all stream entries, but may miss the state that those commands set: ${names}`,
    );
  }

  /**
   * Warns about replicas that may not support the module types in use. Called periodically, and also for each chunk of
   * a snapshot, because such a replica may disconnect as soon as it reads a module value.
   */
  warnOfModules(): void {
    const { engine, log } = this.node;
    const types = engine.counters.takeStat(Stat.ModuleTypesWritten);
    if (types === 0) return;
    this.writtenTypes |= types;
    for (const module of builtInModules) {
      if ((types & (1 << module.valueType)) === 0) continue;
      const names = this.modules.replicasWithout(module).join(", ");
      if (names === "" || names === this.namedForModule.get(module)) continue;
      this.namedForModule.set(module, names);
      log.warning(
        `These replicas may be unable to hold the ${module.values} of this server: ${names}. ` +
          `Redis and Valkey need a ${module.title} module: without it they skip such writes, ` +
          "and cannot load a snapshot. WAIT counts them only with replica-assume-compatible yes.",
      );
    }
  }

  /** Returns what the writes so far have needed of a replica, or undefined if the operator vouches for all replicas. */
  demands(): Demands | undefined {
    const { engine, configuration } = this.node;
    if (configuration.get("replica-assume-compatible")) return undefined;
    const types = this.writtenTypes | engine.counters.stat(Stat.ModuleTypesWritten);
    return {
      modules: builtInModules.filter(({ valueType }) => (types & (1 << valueType)) !== 0),
      // This walks through the slots, so it is asked only for a replica that may lack them.
      get hasExpiringFields() {
        return engine.snapshot.holdsExpiringFields;
      },
    };
  }

  private close(clientId: number, afterOutput: boolean): void {
    const client = this.node.clients.get(clientId);
    if (client === undefined) return;
    this.outputs.forget(client);
    if (afterOutput) client.link.closeAfterSending();
    else this.node.clients.drop(client);
  }

  private startSnapshot(effect: EffectOf<"startSnapshot">): void {
    const { node, outputs } = this;
    const { snapshotId, history } = effect;
    const sink =
      effect.form === "streamed"
        ? outputs.streamSink(snapshotId, effect.clientIds)
        : outputs.spoolSink(snapshotId);
    const family = families[effect.family];
    const header = snapshotHeader({
      nowMs: node.clock.nowMs(),
      usedMemory: node.engine.usedMemory,
      history: { ...history, database: this.modules.streamDatabase() },
      functions: effect.filter.withFunctions ? node.libraries.records : new Uint8Array(),
      isValkey: effect.filter.withData && needsValkeySignature(node, family),
    });
    let reason = "another snapshot is already in progress";
    if (typeof sink === "string") reason = sink;
    else if (!effect.filter.withData) {
      node.system.soon(() => {
        const fault = sink.write(rdbWithoutData(header));
        if (fault === undefined) sink.end();
        else sink.failed(fault);
      });
      return;
    } else if (
      this.modules.snapshots.start(header, this.watched(sink, snapshotId, family), {
        form: SnapshotForm.Rdb,
        family,
      })
    ) {
      this.snapshotId = snapshotId;
      return;
    }
    this.modules.dispatch({ kind: "snapshotFailed", snapshotId, reason });
  }

  /** Wraps the sink so that it logs warnings about replicas that may be too old to load the data. */
  private watched(sink: SnapshotSink, snapshotId: number, family: Family): SnapshotSink {
    return {
      get ready() {
        return sink.ready;
      },
      write: (bytes) => {
        this.warnOfModules();
        return sink.write(bytes);
      },
      end: () => {
        const readers = family === Family.Redis ? this.modules.unknownReaders(snapshotId) : [];
        for (const name of readers) warnOfLaterTypes(this.node, name);
        sink.end();
      },
      failed: (reason) => sink.failed(reason),
    };
  }
}

function errorCode(bytes: Uint8Array): string {
  return latin1Text(bytes.subarray(1)).split(" ", 1)[0] ?? "ERR";
}
