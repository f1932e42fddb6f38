/** The registry of all clients that are connected to a node. */
import { ClientFlag, Client as Field } from "../../../assembly/abi.ts";
import { Command } from "../../../assembly/command-ids.ts";
import { Redis, Setting } from "../../../assembly/settings.ts";
import { redacted } from "../../base/log.ts";
import { reportsAtLeast } from "../../config/reported-version.ts";
import type { NodeModules } from "../modules.ts";
import { BlockedClients } from "./blocked.ts";
import { type Client, ClientState, isBlocked } from "./client.ts";
import { CurrentCall } from "./current-call.ts";
import { ClientMemory } from "./memory.ts";
import { Waits } from "./waits.ts";

/** Callbacks through which the registry calls the higher layers of the node. */
interface RegistryCallbacks {
  /** Returns how many channels, patterns and shard channels a client is subscribed to. */
  readonly subscriptionsOf: (client: Client) => readonly [number, number, number];
  /** Makes all parts forget a client that was dropped. */
  readonly onDropped: (client: Client) => void;
}

/** All clients by id, in the order in which they connected; which one is served, and which ones wait. */
export class ClientRegistry {
  readonly call: CurrentCall;
  readonly blocked: BlockedClients;
  readonly waits: Waits;
  readonly memory: ClientMemory;
  readonly replicas = new Set<Client>();
  /** Number of clients that are blocked or paused. */
  blockedCount = 0;
  /** The memory of all clients but replicas. The cron samples each client once a second, as in Redis. */
  sampledBytes = 0;
  private readonly byId = new Map<number, Client>();
  private forwardedCount = 0;
  private lastId = 0;

  constructor(
    private readonly modules: NodeModules,
    private readonly callbacks: RegistryCallbacks,
  ) {
    const { engine } = modules;
    this.call = new CurrentCall(modules);
    this.waits = new Waits(modules);
    this.blocked = new BlockedClients(engine);
    this.memory = new ClientMemory((bytes) => engine.setSetting(Setting.HostMemory, bytes));
  }

  /** Returns the next id. Ids grow by one and are never reused. */
  nextId(): number {
    return ++this.lastId;
  }

  add(client: Client): void {
    this.byId.set(client.id, client);
    if (client.isForwarded) this.forwardedCount++;
    client.sampledBytes = clientRecordBytes;
    this.sampledBytes += clientRecordBytes;
  }

  remove(client: Client): void {
    if (this.byId.delete(client.id) && client.isForwarded) this.forwardedCount--;
    this.replicas.delete(client);
    this.sampledBytes -= client.sampledBytes;
    client.sampledBytes = 0;
  }

  /** Closes a connection without sending pending replies. */
  drop(client: Client): void {
    client.link.destroy();
    this.callbacks.onDropped(client);
  }

  get(id: number): Client | undefined {
    return this.byId.get(id);
  }

  [Symbol.iterator](): MapIterator<Client> {
    return this.byId.values();
  }

  get size(): number {
    return this.byId.size;
  }

  /** The number of clients that count for `maxclients`. */
  get connectionCount(): number {
    return this.byId.size - this.forwardedCount;
  }

  setState(client: Client, state: ClientState): void {
    if (isBlocked(client)) {
      this.blockedCount--;
      // The time of the wait does not count for `timeout`.
      client.lastActiveMs = this.modules.clock.monotonicMs();
    }
    client.state = state;
    client.closed = state === ClientState.Closed;
    if (isBlocked(client)) this.blockedCount++;
  }

  /** A client stays a replica until it is closed. */
  makeReplica(client: Client): void {
    client.kind = "replica";
    if (!client.closed) this.replicas.add(client);
    this.sampleMemory(client);
  }

  /** Updates the client's share of `sampledBytes`. */
  sampleMemory(client: Client): void {
    const bytes = client.closed || client.kind === "replica" ? 0 : this.memoryBytes(client);
    this.sampledBytes += bytes - client.sampledBytes;
    client.sampledBytes = bytes;
  }

  /**
   * Returns the bytes that the server holds for a client: record, input, queued commands, unsent output, and an
   * estimate for what it watches, subscribes to and tracks. A large argument counts in full once its length is known.
   */
  memoryBytes(client: Client): number {
    const { engine } = this.modules;
    const { handle, tracking } = client;
    const announced = engine.clientWord(handle, Field.PendingBulkLength);
    let names = engine.clientWord(handle, Field.WatchCount) + (tracking?.prefixes.length ?? 0);
    if (client.kind === "pubsub") {
      for (const count of this.callbacks.subscriptionsOf(client)) names += count;
    }
    return (
      clientRecordBytes +
      names * nameRecordBytes +
      (tracking?.prefixBytes ?? 0) +
      (announced === 0 ? 0 : announced - engine.arrivedBytes(handle)) +
      engine.clientWord(client.handle, Field.HeldBytes) +
      client.held.bytes +
      client.forwardedInputBytes +
      client.link.pendingBytes
    );
  }

  /**
   * Returns one line of CLIENT LIST (catClientInfoString in Redis's networking.c, with 7.2's library fields at the
   * end). `command` is the command that the client is running now, which has left its query buffer.
   */
  describe(client: Client, command: readonly Uint8Array[] = []): string {
    const nowMs = this.modules.clock.monotonicMs();
    const { engine } = this.modules;
    const word = (field: Field): number => engine.clientWord(client.handle, field);
    const flags = word(Field.Flags);
    const waiting = engine.arrivedBytes(client.handle) || word(Field.QueryLength);
    const queryLength = waiting + client.held.bytes + encodedBytes(command);
    const multi = (flags & ClientFlag.Multi) === 0 ? -1 : word(Field.QueuedCount);
    const [channels, patterns, shardChannels] = this.callbacks.subscriptionsOf(client);
    // Some libraries fail on a field that they do not know. An older version number keeps these from them.
    const isLater = reportsAtLeast(this.modules.configuration, Redis.V7_4);
    const library = ` lib-name=${client.libraryName} lib-ver=${client.libraryVersion}`;
    const { link } = client;
    const watches = isLater ? ` watch=${word(Field.WatchCount)}` : "";
    const totals = isLater
      ? ` tot-net-in=${client.inputBytes} tot-net-out=${client.replyBytes + client.pushedBytes}` +
        ` tot-cmds=${engine.commandsRun(client.handle)}`
      : "";
    return (
      `id=${client.id} addr=${link.remoteAddress} laddr=${link.localAddress}` +
      ` fd=${link.fileDescriptor} name=${client.name}` +
      ` age=${Math.floor((nowMs - client.createdMs) / 1000)}` +
      ` idle=${Math.floor((nowMs - client.lastActiveMs) / 1000)}` +
      ` flags=${flagLetters(client, flags)} db=${word(Field.Database)}` +
      ` sub=${channels} psub=${patterns} ssub=${shardChannels} multi=${multi}${watches}` +
      ` qbuf=${queryLength} qbuf-free=${Math.max(0, word(Field.QueryCapacity) - queryLength)}` +
      ` argv-mem=${command.reduce((sum, argument) => sum + argument.length, 0)}` +
      ` multi-mem=${word(Field.QueuedBytes)} rbs=0 rbp=0 obl=0 oll=${link.pendingCount}` +
      ` omem=${link.pendingBytes + client.streamBytes} tot-mem=${this.memoryBytes(client)}` +
      ` events=${link.pendingBytes > 0 ? "rw" : "r"} cmd=${this.lastCommand(client)}` +
      ` user=${client.user ?? "(superuser)"} redir=${client.tracking?.redirect ?? -1}` +
      ` resp=${word(Field.Protocol)}${library}${totals}${flags & ClientFlag.Redirects ? " capa=r" : ""}`
    );
  }

  /** The same line without the names of client and user, if the log must not show them. */
  describeForLog(client: Client): string {
    const line = this.describe(client);
    if (!this.modules.configuration.get("hide-user-data-from-log")) return line;
    return line.replace(/ (name|user)=[^ ]*/g, ` $1=${redacted}`);
  }

  lastCommand(client: Client): string {
    if (client.hostCommand !== "") return client.hostCommand;
    const id = this.modules.engine.clientWord(client.handle, Field.LastCommandId);
    if (id === Command.None) return "NULL";
    return this.modules.commands.rowOf(id)?.fullName ?? "NULL";
  }
}

/** Returns the length of a command as a RESP array; 0 without arguments. */
export function encodedBytes(command: readonly Uint8Array[]): number {
  return command.length === 0 ? 0 : commandBytes(command.length, (index) => command[index]!.length);
}

/** Does the same for a command that is given by the lengths of its `count` arguments. */
export function commandBytes(count: number, lengthOf: (index: number) => number): number {
  const headerBytes = (value: number): number => 3 + String(value).length;
  let bytes = headerBytes(count);
  for (let index = 0; index < count; index++) {
    const length = lengthOf(index);
    bytes += headerBytes(length) + length + 2;
  }
  return bytes;
}

/** Approximate bytes that the host uses for an idle connection: object, socket and engine record. */
const clientRecordBytes = 1024;
/** Approximate bytes for a watched key, a subscription or a prefix. */
const nameRecordBytes = 128;

/** Returns the value of `flags=`. `flags` are the bits of `ClientFlag`. */
export function flagLetters(client: Client, flags: number): string {
  let letters = "";
  if (client.isMonitor) letters += "O";
  if (client.kind === "replica") letters += "S";
  if (client.kind === "master") letters += "M";
  if (client.kind === "tunnel") letters += "F";
  if (client.kind === "pubsub") letters += "P";
  if (flags & ClientFlag.Multi) letters += "x";
  if (isBlocked(client)) letters += "b";
  if (client.tracking !== undefined) letters += "t";
  if (client.tracking?.isBroken) letters += "R";
  if (client.tracking?.mode === "bcast") letters += "B";
  if (flags & (ClientFlag.DirtyCas | ClientFlag.DirtyExec)) letters += "d";
  if (client.state === ClientState.Closing) letters += "c";
  if (client.link.unixSocket) letters += "U";
  if (flags & ClientFlag.ReadOnly) letters += "r";
  if (flags & ClientFlag.NoEvict) letters += "e";
  if (flags & ClientFlag.NoTouch) letters += "T";
  if (flags & ClientFlag.ImportSource) letters += "I";
  return letters === "" ? "N" : letters;
}
