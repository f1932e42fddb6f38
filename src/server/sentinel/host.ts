/**
 * Provides the sentinel logic with real I/O when it runs as a process: sockets, host name resolution, its configuration
 * file, and the execution of scripts.
 */
import { latin1 } from "../../base/bytes/bytes.ts";
import type { LogLevel } from "../../base/log.ts";
import { addressOf } from "../../io/net/addresses.ts";
import { ServerConnection } from "../../io/net/server-connection.ts";
import type { ServerTls } from "../../io/net/server-tls.ts";
import { startProgram } from "../../io/process/programs.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { SentinelEvents } from "../../node/history/sentinel-events.ts";
import type { SocketEvents } from "../../resp/link.ts";
import type { SentinelHost } from "../../sentinel/driver.ts";
import type { SentinelFile } from "./file.ts";

/** The exit code after SENTINEL SIMULATE-FAILURE, as in Redis. */
const simulatedCrashCode = 99;

export class ProcessHost implements SentinelHost {
  readonly clock: SentinelHost["clock"];
  readonly system: SentinelHost["system"];
  readonly runScript = startProgram;
  /** All connections to other servers so far. */
  openedCount = 0;

  constructor(
    private readonly node: BareNode,
    private readonly tls: ServerTls,
    private readonly file: SentinelFile,
    private readonly events: SentinelEvents,
  ) {
    this.clock = node.clock;
    this.system = node.system;
  }

  connect(host: string, port: number, events: SocketEvents): ServerConnection {
    this.openedCount++;
    return new ServerConnection({ host, port }, events, {
      soon: this.node.system.soon,
      tls: this.tls.forPeer("tls-replication", "client"),
      sourceAddress: this.node.configuration.get("bind-source-addr"),
    });
  }

  resolve(name: string, done: (ip: string) => void): void {
    void addressOf(name).then(done);
  }

  save(): boolean {
    return this.file.save();
  }

  log(level: LogLevel, text: string): void {
    this.node.log[level](text);
  }

  publish(channel: string, text: string): void {
    this.events.onPublished(channel, text);
    this.node.publisher.publish(latin1(channel), latin1(text));
  }

  crash(): void {
    process.exit(simulatedCrashCode);
  }
}
