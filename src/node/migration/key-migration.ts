/** Implements the MIGRATE command without blocking the server. */
import { MoveStatus } from "../../../assembly/abi.ts";
import { equal, latin1 } from "../../base/bytes/bytes.ts";
import { migrationAheadBytes, migrationSliceMs, migrationStepBytes } from "../../base/limits.ts";
import { error, type ReplyValue, simple } from "../../base/redis/reply.ts";
import type { MovingKey } from "../../engine/key-transfer.ts";
import { encodeAround, encodeCommand } from "../../resp/command.ts";
import type { Reply } from "../../resp/reply.ts";
import { nodesUser } from "../../secret/derived.ts";
import type { BareNode } from "../bare-node.ts";
import type { Client } from "../clients/client.ts";
import type { LossReason, Target, Targets } from "./target.ts";

export interface MigrateOptions {
  readonly host: string;
  readonly port: number;
  readonly database: number;
  readonly timeoutMs: number;
  readonly copy: boolean;
  readonly replace: boolean;
  /** The arguments of AUTH; empty: none. */
  readonly credentials: readonly Uint8Array[];
}

/** A key whose payload is with the target, or on the way. */
interface Sent {
  readonly key: Uint8Array;
  readonly moving: MovingKey;
  readonly bytes: number;
}

/**
 * One MIGRATE: sends keys to another node, and deletes each one when the node has confirmed it. Redis stops the whole
 * server meanwhile. Here only commands that would change these keys wait, and large values are written in steps.
 */
export class KeyMigration {
  private target: Target;
  private readonly waiting: { readonly key: Uint8Array; readonly moving: MovingKey }[];
  private readonly sent: Sent[] = [];
  /** Parts of the payload that is being written. */
  private parts: Uint8Array[] = [];
  private aheadBytes = 0;
  /** Replies to AUTH and SELECT that are still to come. */
  private introductions = 0;
  private fault: string | undefined;
  /** AUTH or SELECT has failed, so no key counts as moved. */
  private isMisdirected = false;
  private anyConfirmed = false;
  private isRetry = false;
  private ended = false;
  private scheduled = false;
  /** Keys that the target has, although their values have changed here since. */
  private readonly replaced = new Set<Uint8Array>();
  /** Keys that the target could not read. They are sent once more, in the format of Valkey. */
  private readonly misread = new Set<Uint8Array>();

  constructor(
    private readonly node: BareNode,
    private readonly command: {
      readonly client: Client;
      readonly options: MigrateOptions;
      readonly targets: Targets;
      readonly answer: (reply: ReplyValue) => void;
    },
    keys: readonly { readonly key: Uint8Array; readonly moving: MovingKey }[],
  ) {
    this.waiting = [...keys];
    this.target = this.connect();
    this.schedule();
  }

  private connect(): Target {
    const { client, options, targets } = this.command;
    const isMember =
      options.credentials?.[0] !== undefined && equal(options.credentials[0], latin1(nodesUser));
    const target = targets.take(options.host, options.port, isMember);
    target.use(
      {
        get isAbandoned() {
          return client.closed;
        },
        onReply: (reply) => this.onReply(reply),
        onLost: (reason) => this.onLost(reason),
      },
      options.timeoutMs,
    );
    this.introductions = 0;
    if (options.credentials.length > 0) this.introduce(target, ["AUTH", ...options.credentials]);
    if (target.database !== options.database) {
      this.introduce(target, ["SELECT", String(options.database)]);
    }
    return target;
  }

  private introduce(target: Target, words: readonly (string | Uint8Array)[]): void {
    target.send(encodeCommand(words));
    this.introductions++;
  }

  // Sending.

  private schedule(): void {
    if (this.scheduled || this.ended) return;
    this.scheduled = true;
    this.node.system.soon(() => {
      this.scheduled = false;
      if (!this.ended) this.sendSome();
    });
  }

  /** Writes payloads for about a millisecond, while the target is not too far behind. */
  private sendSome(): void {
    const { clock } = this.node;
    const endMs = clock.monotonicMs() + migrationSliceMs;
    while (this.aheadBytes < migrationAheadBytes && clock.monotonicMs() < endMs) {
      const next = this.waiting[0];
      if (next === undefined) break;
      if (!this.writeSome(next.key, next.moving)) return;
    }
    if (this.waiting.length === 0 && this.sent.length === 0) this.finish();
    else if (this.waiting.length > 0 && this.aheadBytes < migrationAheadBytes) this.schedule();
  }

  /** Writes the payload of the next key, or a part of it. Returns false if the command has ended. */
  private writeSome(key: Uint8Array, moving: MovingKey): boolean {
    const { engine, clock } = this.node;
    const { transfer } = engine;
    const nowMs = clock.nowMs();
    switch (transfer.next(moving, migrationStepBytes, nowMs, this.misread.has(key))) {
      case MoveStatus.More:
        this.parts.push(transfer.view().slice());
        return true;
      case MoveStatus.Changed:
        this.parts = [];
        return true;
      case MoveStatus.Gone:
        this.waiting.shift();
        this.parts = [];
        transfer.end(moving, false, nowMs);
        return true;
      case MoveStatus.OutOfMemory:
        this.end(error("OOM command not allowed when used memory > 'maxmemory'."));
        return false;
      case MoveStatus.Done:
        this.parts.push(transfer.view().slice());
        this.waiting.shift();
        this.sendKey(key, moving, nowMs);
        return true;
    }
  }

  private sendKey(key: Uint8Array, moving: MovingKey, nowMs: number): void {
    const { node, parts } = this;
    const expiry = node.engine.transfer.expiry(moving);
    const ttl = expiry < 0 ? 0 : Math.max(1, expiry - nowMs);
    const replaces = this.command.options.replace || this.replaced.has(key);
    const name = node.configuration.get("cluster-enabled") ? "RESTORE-ASKING" : "RESTORE";
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    const pieces = encodeAround([name, key, String(ttl)], parts, replaces ? ["REPLACE"] : []);
    for (const piece of pieces) this.target.send(piece);
    if (this.misread.has(key) && parts[0]?.[0] === oldStreamType) {
      node.log.warning(
        `MIGRATE: ${this.target.address} supports neither idempotent XADD nor XNACK, ` +
          "so a stream is sent to it without the state of those features",
      );
    }
    this.parts = [];
    this.sent.push({ key, moving, bytes: length });
    this.aheadBytes += length;
  }

  // Replies.

  private onReply(reply: Reply): void {
    const refusal = reply.type === "error" ? reply.text : undefined;
    if (this.introductions > 0) {
      this.introductions--;
      this.isMisdirected ||= refusal !== undefined;
      if (refusal !== undefined) this.fail(refusal);
      else if (this.introductions === 0) this.target.database = this.command.options.database;
      return;
    }
    const sent = this.sent.shift();
    if (sent === undefined) return;
    this.aheadBytes -= sent.bytes;
    this.anyConfirmed = true;
    if (refusal !== undefined || this.isMisdirected) this.refuse(sent, refusal);
    else this.confirm(sent);
    if (this.waiting.length === 0 && this.sent.length === 0) this.finish();
    else this.schedule();
  }

  private refuse({ key, moving }: Sent, refusal: string | undefined): void {
    const { transfer } = this.node.engine;
    const isSecond = this.misread.has(key);
    if (
      refusal === badFormat &&
      !isSecond &&
      !this.isMisdirected &&
      transfer.hasValkeyForm(moving)
    ) {
      this.misread.add(key);
      this.waiting.push({ key, moving });
      return;
    }
    if (refusal !== undefined) this.fail(isSecond ? badFormat : refusal);
    transfer.end(moving, false, this.node.clock.nowMs());
  }

  /** Records the first error of the target, which is the reply of the command. */
  private fail(refusal: string): void {
    this.target.database = -1;
    this.fault ??= `ERR Target instance replied with error: ${refusal}`;
  }

  /** The target has the key: deletes it here, or sends it again if it has changed in the meantime. */
  private confirm({ key, moving }: Sent): void {
    const { node, command } = this;
    if (node.journal.stream.isReplica) {
      this.fault ??= becameReplica;
      node.engine.transfer.end(moving, false, node.clock.nowMs());
      return;
    }
    if (node.engine.transfer.end(moving, !command.options.copy, node.clock.nowMs())) {
      node.journal.schedule(command.client.closed ? undefined : command.client);
      return;
    }
    this.replaced.add(key);
    this.waiting.push({ key, moving });
  }

  // The end.

  private onLost(reason: LossReason): void {
    // A connection that was kept may have been closed by the other side.
    if (reason === "closed" && !this.anyConfirmed && !this.isRetry) {
      this.isRetry = true;
      // The first one may be half written, and is continued.
      this.waiting.splice(this.parts.length > 0 ? 1 : 0, 0, ...this.sent.splice(0));
      this.aheadBytes = 0;
      for (const { key } of this.waiting) this.replaced.delete(key);
      this.target = this.connect();
      this.schedule();
      return;
    }
    const doing = reason === "refused" ? "connecting to the client" : "reading to target instance";
    this.end(error(this.fault ?? `IOERR error or timeout ${doing}`));
  }

  private finish(): void {
    this.command.targets.give(this.target);
    this.end(this.fault === undefined ? simple("OK") : error(this.fault));
  }

  private end(reply: ReplyValue): void {
    if (this.ended) return;
    this.ended = true;
    const { node, command } = this;
    const nowMs = node.clock.nowMs();
    const left = [...this.sent, ...this.waiting];
    for (const { moving } of left) node.engine.transfer.end(moving, false, nowMs);
    // Replies to these keys may still come.
    if (left.length > 0) this.target.close();
    node.execution.afterChanges();
    command.answer(reply);
    node.pauses.release();
  }
}

/** The first byte of a stream's payload in the format of Redis 7.0. */
const oldStreamType = 19;
const badFormat = "ERR Bad data format";
const becameReplica =
  "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)";
