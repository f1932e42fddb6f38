/** Executes the commands that are implemented in the host (TypeScript) rather than in the engine. */
import { Frame, RedirectKind } from "../../../assembly/abi.ts";
import { CommandFlag } from "../../../assembly/command-ids.ts";
import { assert } from "../../base/assert.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import type { CommandRow } from "../../commands/row.ts";
import type { Engine } from "../../engine/engine.ts";
import { type Client, ClientState } from "../clients/client.ts";
import type { CurrentCall } from "../clients/current-call.ts";
import { primaryRedirect } from "../clients/redirect.ts";
import type { Commons } from "../commons.ts";
import type { DelayedReply, HostCommand } from "../host-command.ts";
import { noteGarbage } from "../system.ts";
import type { Parking } from "./parking.ts";
import type { Router } from "./parts.ts";
import type { Replies } from "./replies.ts";
import type { Timing } from "./timing.ts";
import type { TurnEnd } from "./turn-end.ts";
import { YieldedCommand } from "./yielded-command.ts";

/**
 * Commands that clients, replicas and monitoring send constantly, and that leave no work for the cron. They let an idle
 * node keep delaying its cron; any other host command makes the next run happen on schedule.
 */
const leavesNoWork: ReadonlySet<string> = new Set([
  "auth",
  "hello",
  "quit",
  "client|setname",
  "client|setinfo",
  "info",
  "replconf",
  "cluster|info",
  "cluster|nodes",
  "cluster|slots",
  "cluster|shards",
  "config|get",
  "cluster|getslotmigrations",
  "cluster|keeper",
  "acl|list",
  "publish",
  "spublish",
]);

/** Runs commands that the engine leaves to the host: those that do not access data. */
export class HostCommands {
  private readonly engine: Engine;

  constructor(
    private readonly node: Commons,
    private readonly parts: {
      readonly call: CurrentCall;
      readonly timing: Timing;
      readonly replies: Replies;
      readonly parking: Parking;
      readonly turnEnd: TurnEnd;
    },
  ) {
    this.engine = node.engine;
  }

  /** Runs the current host command. Returns false when the client must not continue now. */
  run(client: Client): boolean {
    const { engine, node } = this;
    const { call, timing, replies } = this.parts;
    // The engine has found the subcommand, and checked the number of arguments.
    const row = node.commands.rowOf(engine.frameWord(Frame.HostRow)) as CommandRow;
    const command = new YieldedCommand(engine, client, row, call.nowMs);
    const started = timing.beginHost(client);
    // Earlier key events are published before the effects of this command.
    if (engine.eventsLength > 0) replies.takeEvents();
    client.hostCommand = row.fullName;
    if (client.kind === "master" || !leavesNoWork.has(row.fullName)) node.system.hurryCron();
    const isMonitored = node.monitors.isActive;
    // The commands of a script are shown after the script.
    if (isMonitored && (row.flags & CommandFlag.SkipMonitor) !== 0) {
      node.monitors.show(client, row, command.argv);
    }
    const repliedBefore = replies.totalBytes(client);
    const reply = node.handlers.run(command);
    const microseconds = timing.measureHost(command, started, reply.kind === "later");
    if (reply.kind === "later") {
      timing.measureSizes(command, microseconds, 0);
      if (isMonitored) this.showAfter(command);
      this.wait(command, reply);
      return false;
    }
    if (reply.kind !== "silent") replies.addReply(client, reply, row);
    const replyBytes = replies.totalBytes(client) - repliedBefore;
    timing.measureSizes(command, microseconds, replyBytes);
    noteGarbage(node.system, command.requestBytesMax + replyBytes);
    if (isMonitored) this.showAfter(command);
    return !this.closeIfLast(client);
  }

  /** Shows the command to clients in MONITOR mode. One that monitors itself gets its reply first. */
  private showAfter({ client, row, argv }: HostCommand): void {
    if ((row.flags & (CommandFlag.SkipMonitor | CommandFlag.Admin)) !== 0) return;
    if (client.isMonitor) this.parts.replies.flushOutput(client);
    this.node.monitors.show(client, row, argv);
  }

  /** Returns true when the command was the client's last one. */
  private closeIfLast(client: Client): boolean {
    if (!client.closed && !client.closeAfterReply) return false;
    this.parts.replies.flushOutput(client);
    this.parts.parking.closeAfterReplies(client);
    return true;
  }

  /** Parks the client until its reply is there. */
  private wait({ client, row }: HostCommand, later: DelayedReply): void {
    const { parking, turnEnd } = this.parts;
    parking.parkAs(client, ClientState.Blocked);
    if (client.closed) return;
    // Redis does not count errors that end a wait, except those of CLIENT UNBLOCK: see `Timing.measureHostUnblocked`.
    const isWait = row.name === "wait" || row.name === "waitaof";
    let replied = false;
    later.begin((reply) => {
      if (replied) return;
      replied = true;
      turnEnd.add(() => {
        if (!client.closed) parking.endHostCommand(client, reply, isWait ? undefined : row);
      });
    });
  }

  /** Returns false if the connection must end. */
  redirect(client: Client, router: Router | undefined): boolean {
    const { engine } = this;
    const kind = engine.frameWord(Frame.RedirectKind);
    const slot = engine.frameWord(Frame.RedirectSlot);
    const text =
      kind === RedirectKind.Primary
        ? primaryRedirect(this.node.configuration)
        : router?.redirect(slot, kind, client);
    assert(text !== undefined, "a redirect without a cluster");
    this.node.diagnostics.stats.countError(text.slice(0, text.indexOf(" ")));
    engine.replies.append(latin1(`-${text}\r\n`));
    return kind !== RedirectKind.MovedForGood;
  }
}
