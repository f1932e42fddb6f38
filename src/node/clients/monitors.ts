/** Clients in MONITOR mode, which are shown all commands (replicationFeedMonitors in Redis). */

import { ClientFlag, Client as Field, KeyEvent } from "../../../assembly/abi.ts";
import { Gate } from "../../../assembly/settings.ts";
import { lengthOf } from "../../base/bytes/bytes.ts";
import type { CommandRow } from "../../commands/row.ts";
import type { Gates } from "../gates.ts";
import type { NodeModules } from "../modules.ts";
import { withoutSecrets } from "../stats/redact.ts";
import type { ServerStats } from "../stats/stats.ts";
import { noteGarbage } from "../system.ts";
import type { Client } from "./client.ts";
import type { ClientLimits } from "./limits.ts";
import { MonitorLine } from "./monitor-line.ts";

export class Monitors {
  private readonly clients = new Set<Client>();
  /** The arguments of EXEC while it runs. */
  private exec: readonly Uint8Array[] | undefined;
  private line: MonitorLine | undefined;

  constructor(
    private readonly node: NodeModules,
    private readonly gates: Gates,
    private readonly limits: ClientLimits,
    private readonly stats: ServerStats,
  ) {}

  get isActive(): boolean {
    return this.clients.size > 0;
  }

  /** Returns false if the client is in MONITOR mode already. */
  add(client: Client): boolean {
    if (client.isMonitor || client.kind === "replica") return false;
    const { engine } = this.node;
    client.isMonitor = true;
    // It may not use keys, and a pause does not hold it, as with replicas.
    engine.setClientFlag(client.handle, ClientFlag.Replica, true);
    this.clients.add(client);
    this.gates.set(Gate.Monitored, true);
    return true;
  }

  remove(client: Client): void {
    if (!this.clients.delete(client)) return;
    client.isMonitor = false;
    this.gates.set(Gate.Monitored, this.isActive);
  }

  /** Handles a command that the engine has recorded for its current client. */
  onRecord(kind: KeyEvent, client: Client, database: number, argv: readonly Uint8Array[]): void {
    noteGarbage(this.node.system, lengthOf(argv));
    if (kind === KeyEvent.ExecBegin) this.exec = argv;
    else if (kind === KeyEvent.ExecEnd) {
      if (this.exec !== undefined) this.send(this.sourceOf(client), database, this.exec);
      this.exec = undefined;
    } else {
      const isScript = kind === KeyEvent.ScriptCommand;
      const resolved = isScript ? this.node.commands.resolve(argv) : undefined;
      const shown =
        resolved !== undefined && "row" in resolved ? withoutSecrets(resolved.row, argv) : argv;
      const excluded = kind === KeyEvent.SkippedCommand ? client : undefined;
      this.send(isScript ? "lua" : this.sourceOf(client), database, shown, excluded);
    }
  }

  /** Shows a host command. */
  show(client: Client, row: CommandRow, argv: readonly Uint8Array[]): void {
    const { engine } = this.node;
    if ((engine.clientFlags(client.handle) & ClientFlag.Internal) !== 0) return;
    const database = engine.clientWord(client.handle, Field.Database);
    this.send(this.sourceOf(client), database, withoutSecrets(row, argv));
  }

  private sourceOf({ link }: Client): string {
    return link.unixSocket ? `unix:${link.localAddress.replace(/:0$/, "")}` : link.remoteAddress;
  }

  private send(
    source: string,
    database: number,
    argv: readonly Uint8Array[],
    excluded?: Client,
  ): void {
    const { node } = this;
    if (!this.isActive || this.gates.has(Gate.Loading)) return;
    const time = String(node.clock.nowMicroseconds());
    const silent = ClientFlag.ReplyOff | ClientFlag.ReplySkip;
    const receivers = [...this.clients].filter(
      (client) =>
        client !== excluded &&
        (node.engine.clientFlags(client.handle) & silent) === 0 &&
        !client.closeAfterReply,
    );
    const head = `+${time.slice(0, -6)}.${time.slice(-6)} [${database} ${source}]`;
    this.line ??= new MonitorLine();
    this.line.write(head, argv, (bytes, length) => {
      for (const client of receivers) {
        client.pushedBytes += length;
        client.link.send(bytes, 0, length);
      }
      this.stats.netOutputBytes += length * receivers.length;
    });
    for (const client of receivers) {
      if (!client.closed && client.link.pendingBytes > 0) this.limits.checkOutput(client);
    }
  }
}
