/** Replays the commands of one append-only file. Used by `AofLoader`. */
import { ClientFlag, CommandStat, Client as Field, Stat } from "../../../assembly/abi.ts";
import { latin1Text } from "../../base/bytes/bytes.ts";
import { aofPieceBytes, loadChunkBytes, startLoadSliceMs } from "../../base/limits.ts";
import { moduleOfGroup } from "../../base/redis/built-in-modules.ts";
import { originalRows, statIndex } from "../../commands/table.ts";
import type { BareNode } from "../bare-node.ts";
import { type Client, ClientState } from "../clients/client.ts";
import { noEnds, SocketlessLink } from "../clients/socketless-link.ts";
import type { SnapshotSource } from "./files.ts";
import { Pace } from "./pace.ts";

/** The result of replaying the commands of one file. */
export interface ReplayOutcome {
  /** Why the replay stopped. `complete` means that the file ends after a whole command or transaction. */
  readonly end: "complete" | "incomplete" | "invalid" | "refused";
  /** Offset after the last whole command, or transaction, that was executed. */
  readonly offset: number;
  /** Name of the last executed command, or empty if there was none. */
  readonly lastCommand: string;
  /** If the replay was `refused`, the error that stopped it. Otherwise the error of the first command that failed. */
  readonly error: string;
  /** Set to the command's name if the replay stopped at a command that this server does not know. */
  readonly unknownCommand?: string | undefined;
  /** The database that is selected after the last command. */
  readonly database: number;
  /** Number of commands that failed during the replay, although they had succeeded originally. */
  readonly failures: number;
}

interface ReplayEvents {
  onProgress(bytes: number): void;
  done(outcome: ReplayOutcome): void;
}

/** `AofReplay.open` with its `node` argument already bound. */
export type OpenReplay = (
  source: SnapshotSource,
  start: number,
  events: ReplayEvents,
) => { run(): void } | undefined;

/**
 * Errors that abort the load. They show that this server is missing something (a command or option of a newer version,
 * a database, or memory), so the data would be incomplete. Other errors are tolerated because they may also have
 * occurred originally, for example in scripts before Redis 7. Matching on the text is necessary because the Redis
 * protocol has no more specific error codes.
 */
const refusal =
  /^(OOM |ERR (unknown (sub)?command|syntax error|Invalid stream ID|DB index is out of range))/;

/** Returns the fixed beginning of an error that has aborted the load. It names the cause, and has no user data. */
export function refusalCause(error: string): string {
  return refusal.exec(error)?.[0].trim() ?? "";
}

const unknownCommand = /^ERR unknown command '([^']*)'/;

/**
 * Executes the commands of an append-only file in time slices, yielding to the event loop in between. As in Redis
 * during loading, the replaying client bypasses the checks that reject commands (gates), gets no replies, and still
 * sees expired keys.
 */
export class AofReplay {
  private readonly client: Client;
  /** The engine's count of input bytes consumed by this client when the replay began, at file offset `start`. */
  private readonly consumedAtStart: number;
  private readonly moduleRows = originalRows().filter(({ group }) => moduleOfGroup(group));
  private readonly moduleFailuresAtStart: readonly number[];
  private readonly pace: Pace;
  private position: number;
  private broken = false;
  private isRefused = false;
  private error = "";
  private failures = 0;
  private readonly chunk: { bytes: Uint8Array; at: number } = { bytes: new Uint8Array(), at: 0 };

  /** Returns undefined if there is no memory for a client. */
  static open(
    node: BareNode,
    source: SnapshotSource,
    start: number,
    events: ReplayEvents,
  ): AofReplay | undefined {
    let replay: AofReplay | undefined;
    const client = node.lifecycle.open(new ReplayLink((text) => replay?.onReply(text)));
    if (client === undefined) return undefined;
    replay = new AofReplay(node, client, { source, start, events });
    return replay;
  }

  private constructor(
    private readonly node: BareNode,
    client: Client,
    private readonly file: {
      readonly source: SnapshotSource;
      readonly start: number;
      readonly events: ReplayEvents;
    },
  ) {
    this.client = client;
    this.pace = new Pace(node.configuration, node.system);
    this.position = file.start;
    // As in Redis, the replaying client is not in the client list, so CLIENT KILL cannot abort the load.
    node.clients.remove(client);
    client.kind = "master";
    node.access.trust(client);
    const { engine } = node;
    engine.setClientFlag(client.handle, ClientFlag.Primary, true);
    engine.setClientFlag(client.handle, ClientFlag.Internal, true);
    this.consumedAtStart = engine.consumed(client.handle);
    this.moduleFailuresAtStart = this.countModuleFailures();
    client.onCaughtUp = () => this.continueLater();
  }

  /** Executes commands for one time slice, and schedules the rest for later turns of the event loop. */
  run(): void {
    const { client, chunk, file } = this;
    const { clock } = this.node;
    const { counters } = this.node.engine;
    const pieceBytes = this.pace.loadBytes(aofPieceBytes);
    const endMs = clock.monotonicMs() + startLoadSliceMs;
    while (client.state === ClientState.Ready && clock.monotonicMs() < endMs) {
      if (chunk.at === chunk.bytes.length) {
        chunk.bytes = file.source.read(this.position, loadChunkBytes);
        chunk.at = 0;
        this.position += chunk.bytes.length;
        if (chunk.bytes.length === 0 || this.isRefused) {
          this.finish();
          return;
        }
      }
      const piece = chunk.bytes.subarray(chunk.at, chunk.at + pieceBytes);
      chunk.at += piece.length;
      file.events.onProgress(piece.length);
      const commandsBefore = counters.stat(Stat.Commands);
      this.node.execution.receive(client, piece);
      this.pace.afterLoading(counters.stat(Stat.Commands) - commandsBefore);
    }
    // If the client was suspended until a later turn, its `onCaughtUp` callback resumes the replay instead.
    if (client.state === ClientState.Ready) this.continueLater();
    else if (this.broken || client.closed) this.finish();
  }

  private continueLater(): void {
    if (this.client.state === ClientState.Ready) this.node.system.soon(() => this.run());
    else if (this.broken) this.finish();
  }

  private onReply(text: string | undefined): void {
    if (text === undefined) {
      this.broken = true;
      return;
    }
    for (const line of text.split("\r\n")) {
      if (!line.startsWith("-") || this.isRefused) continue;
      this.failures++;
      this.isRefused = refusal.test(line.slice(1));
      if (this.error === "" || this.isRefused) this.error = line.slice(1);
    }
    if (this.isRefused) return;
    const counts = this.countModuleFailures();
    const failed = this.moduleRows.filter((_, at) => counts[at]! > this.moduleFailuresAtStart[at]!);
    if (failed.length === 0) return;
    this.isRefused = true;
    const names = failed.map(({ fullName }) => fullName.toUpperCase()).join(", ");
    this.error = `${text.match(/(?<=^-).*/m)?.[0] ?? this.error} (failed: ${names})`;
  }

  /**
   * Returns the failure count of each module command. Module writes are logged only if they succeeded, so any failure
   * during the replay means that a value differs from the one on the server that wrote the file.
   */
  private countModuleFailures(): number[] {
    const { counters } = this.node.engine;
    return this.moduleRows.map((row) => counters.commandStat(statIndex(row), CommandStat.Failed));
  }

  private finish(): void {
    const { node, client, file, error, failures } = this;
    const offset = file.start + node.engine.consumed(client.handle) - this.consumedAtStart;
    const lastCommand = node.clients.lastCommand(client);
    const database = node.engine.clientWord(client.handle, Field.Database);
    if (!client.closed) node.lifecycle.close(client);
    file.source.close();
    file.events.done({
      end: this.isRefused
        ? "refused"
        : this.broken
          ? "invalid"
          : offset === file.source.length
            ? "complete"
            : "incomplete",
      offset,
      lastCommand,
      error,
      unknownCommand: unknownCommand.exec(error)?.[1],
      database,
      failures,
    });
  }
}

/**
 * The stand-in connection of the client that replays the file. The engine sends it only error replies. It needs no flow
 * control, because the file is read only when the client is ready.
 */
class ReplayLink extends SocketlessLink {
  /** `onReply` receives the text of a reply, or undefined when the input is not the Redis protocol. */
  constructor(private readonly onReply: (text: string | undefined) => void) {
    super(noEnds);
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    this.onReply(latin1Text(memory.subarray(offset, offset + length)));
  }

  override closeAfterSending(): void {
    this.onReply(undefined);
  }

  destroy(): void {
    // There is no connection to close.
  }
}
