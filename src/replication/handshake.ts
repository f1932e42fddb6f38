/** The handshake of a replica with its primary. Used by `ReplicaSide`. */

import { builtInModules } from "../base/redis/built-in-modules.ts";
import { type Descent, descentText, parseDescent } from "../base/redis/lineage.ts";
import { withoutEcho } from "../resp/echo.ts";
import { COMPARISON_CAPABILITY } from "./comparison/messages.ts";
import { integerOf, type ReplicationContext } from "./context.ts";
import { rangeSumText, VERIFIED_WORD } from "./end-check.ts";
import type { ReplicationHistory } from "./events.ts";
import { LAZY_CAPABILITY } from "./lazy-rules.ts";
import { HANDSHAKE_LINE_BYTES_MAX, OFFSET_START_MAX, REPLID_LENGTH } from "./limits.ts";
import { LineReader } from "./line-reader.ts";

/** The replies that are still expected, in the order of the commands sent. */
type ExpectedReply =
  | "ping"
  | "auth"
  | "node-id"
  | "term"
  | "listening-port"
  | "ip-address"
  | "version"
  | "lineage"
  | "unverified"
  | "capa"
  | "psync";

export type HandshakeOutcome =
  | { readonly kind: "more" }
  /** The reason has been logged. Close the connection and try again later. */
  | { readonly kind: "failed" }
  /** The replica that should become our primary has refused. */
  | { readonly kind: "refused" }
  /**
   * An RDB file follows. `history` is null if the primary sent no replication ID and offset (after SYNC, or in an
   * invalid reply).
   */
  | {
      readonly kind: "fullSync";
      readonly history: ReplicationHistory | null;
      readonly descent?: Descent | undefined;
    }
  /**
   * A partial resync was accepted, and the stream continues under `replid`, which is empty if unchanged.
   * `descent.offset` is the primary's current offset.
   */
  | {
      readonly kind: "continue";
      readonly replid: string;
      readonly descent?: Descent | undefined;
      readonly isEndVerified?: true;
    }
  /** The primary does not have our writes after this offset, so we must roll them back (see `catch-up.ts`). */
  | { readonly kind: "rewind"; readonly offset: number };

const more: HandshakeOutcome = { kind: "more" };
const failed: HandshakeOutcome = { kind: "failed" };
const refused: HandshakeOutcome = { kind: "refused" };

/**
 * The reply to `PSYNC ... FAILOVER` from a server that has already taken over. We get it on a retry if the link was
 * lost before the first reply arrived. Reverting to primary at that point, as Redis does, would leave two primaries.
 */
const alreadyPrimary = "-ERR PSYNC FAILOVER can't be sent to a master";

/**
 * The version that we announce to Valkey. Valkey 9 sends an old RDB format to replicas that announce no version, and
 * disconnects at the first value that needs its new format (a hash with expiring fields). We announce the version only
 * after such an interrupted transfer, because Redis counts the option as an error, and because Valkey expects more from
 * its own replicas than just the format.
 */
const valkeyVersion = "9.0.0";

/**
 * A replica's side of the handshake on a new connection (syncWithMaster): PING; then AUTH and REPLCONF, sent together;
 * then PSYNC, or SYNC for a primary that does not know PSYNC.
 */
export class Handshake {
  /** True if the primary has replied that it can wake a lazy replica. */
  allowsLazy = false;
  private readonly lines = new LineReader(HANDSHAKE_LINE_BYTES_MAX);
  private readonly expected: ExpectedReply[] = [];

  private readonly resumable: boolean;
  private readonly filePoint: ReplicationHistory | undefined;
  private readonly claim: Descent | undefined;
  private readonly nodeId: string | null;
  private readonly sendsVersion: boolean;
  private readonly offersLazy: boolean;
  private handsOver: boolean;

  constructor(
    private readonly context: ReplicationContext,
    private readonly send: (parts: readonly string[]) => void,
    options: {
      /** True: ask to continue from `context.history`. False: ask for a full synchronization. */
      readonly resumable: boolean;
      /** The point at which the append-only file loaded at startup ends. See `ReplicaSide.filePoint`. */
      readonly filePoint?: ReplicationHistory | undefined;
      /**
       * Our earlier replication IDs and the earliest offset that we can roll back to, for `REPLCONF lineage`. See
       * `ReplicaTraits.claim`.
       */
      readonly claim?: Descent | undefined;
      /** The cluster node that should respond at this address. Null: any server is accepted. */
      readonly nodeId: string | null;
      /** True: the other server is our replica and should become the primary (FAILOVER). */
      readonly handsOver: boolean;
      /** True: announce `valkeyVersion`. */
      readonly sendsVersion: boolean;
      /** True: announce `LAZY_CAPABILITY`. */
      readonly offersLazy: boolean;
    },
  ) {
    this.resumable = options.resumable;
    this.filePoint = options.filePoint;
    this.claim = options.claim;
    this.nodeId = options.nodeId;
    this.handsOver = options.handsOver;
    this.sendsVersion = options.sendsVersion;
    this.offersLazy = options.offersLazy;
    this.request("ping", ["PING"]);
  }

  /** Handles one line at most. `rest` has the bytes for the next call, or for what follows the handshake. */
  push(bytes: Uint8Array): { outcome: HandshakeOutcome; rest: Uint8Array } {
    const taken = this.lines.take(bytes);
    if (taken === "tooLong") {
      this.context.log("warning", "The reply of the master in the SYNC handshake is too long");
      return { outcome: failed, rest: bytes.subarray(bytes.length) };
    }
    const { line, rest } = taken;
    // The primary sends empty lines to keep the connection alive while it prepares its reply.
    return { outcome: line === null || line === "" ? more : this.onReply(line), rest };
  }

  /** Returns the message to log if the connection closes at the current step of the handshake. */
  silenceText(): string {
    return this.expected[0] === "psync"
      ? "Master did not reply to PSYNC, will try later"
      : "Master did not respond to command during SYNC handshake";
  }

  private onReply(reply: string): HandshakeOutcome {
    const step = this.expected.shift();
    switch (step) {
      case "ping":
        return this.onPingReply(reply);
      case "auth":
        if (!reply.startsWith("-")) return more;
        this.context.log("warning", `Unable to AUTH to MASTER: ${withoutEcho(reply)}`);
        return failed;
      case "node-id":
        return this.onNodeId(reply);
      case "term":
        if (!reply.startsWith("-")) return more;
        this.context.log(
          "warning",
          `Cannot replicate, because the MASTER does not support durable mode: ${reply}`,
        );
        return failed;
      case "listening-port":
      case "ip-address":
      case "version":
      case "lineage":
      case "unverified":
      case "capa":
        if (reply.startsWith("-")) {
          const what = `(Non critical) Master does not understand REPLCONF ${step}`;
          this.context.log("notice", `${what}: ${reply}`);
        }
        if (step !== "capa") return more;
        this.allowsLazy = reply === `+OK ${LAZY_CAPABILITY}`;
        this.sendPsync();
        return more;
      case "psync":
        return this.onPsyncReply(reply);
      case undefined:
        return more;
    }
  }

  /**
   * Handles the reply to PING. Errors that ask for AUTH or permissions are accepted: they show that the primary works.
   */
  private onPingReply(reply: string): HandshakeOutcome {
    const accepted = ["+", "-NOAUTH", "-NOPERM", "-ERR operation not permitted"];
    if (!accepted.some((start) => reply.startsWith(start))) {
      this.context.log("warning", `Error reply to PING from master: '${reply}'`);
      return failed;
    }
    this.context.log("notice", "Master replied to PING, replication can continue...");
    const { options, termState, streamLog } = this.context;
    if (options.primaryAuth !== null) {
      const user = options.primaryUser === null ? [] : [options.primaryUser];
      this.request("auth", ["AUTH", ...user, options.primaryAuth]);
    }
    if (this.nodeId !== null) this.request("node-id", ["CLUSTER", "MYID"]);
    if (termState !== null)
      this.request("term", ["REPLCONF", "durable", `${termState.nodeId}:${termState.term}`]);
    const port = options.announcePort > 0 ? options.announcePort : options.port;
    this.request("listening-port", ["REPLCONF", "listening-port", String(port)]);
    if (options.announceIp !== null) {
      this.request("ip-address", ["REPLCONF", "ip-address", options.announceIp]);
    }
    if (this.sendsVersion) this.request("version", ["REPLCONF", "version", valkeyVersion]);
    if (this.claim !== undefined)
      this.request("lineage", ["REPLCONF", "lineage", descentText(this.claim)]);
    if (streamLog.unverifiedSum !== undefined)
      this.request("unverified", ["REPLCONF", "unverified", rangeSumText(streamLog.unverifiedSum)]);
    const modules = builtInModules.map(({ group }) => group);
    const names = [
      "eof",
      "psync2",
      "atoll",
      "hidden-samples",
      ...modules,
      ...(streamLog.isKept ? ["lineage"] : []),
    ];
    if (this.context.options.clusterEnabled) names.push(COMPARISON_CAPABILITY);
    if (this.offersLazy) names.push(LAZY_CAPABILITY);
    this.request("capa", ["REPLCONF", ...names.flatMap((name) => ["capa", name])]);
    return more;
  }

  /**
   * Checks the node ID. A machine that came back without its files responds at its old address as a new, empty node,
   * and its replicas must not take over that empty data set. (In Redis they do.) An error is ignored: perhaps our user
   * may not run the command.
   */
  private onNodeId(reply: string): HandshakeOutcome {
    // This line has the length of the bulk string. The ID is the next line.
    if (reply.startsWith("$")) this.expected.unshift("node-id");
    else if (!reply.startsWith("-") && reply !== this.nodeId) {
      const text = `Another node replies at the address of the MASTER: ${reply} instead of ${this.nodeId}`;
      this.context.log("warning", text);
      return failed;
    }
    return more;
  }

  private sendPsync(): void {
    const { history } = this.context;
    if (!this.resumable) {
      if (this.claim === undefined)
        this.context.log("notice", "Partial resynchronization not possible (no cached master)");
      const { replid = "", offset = -2 } = this.filePoint ?? {};
      this.request("psync", ["PSYNC", `?${replid}`, String(offset + 1)]);
      return;
    }
    const offset = String(history.offset + 1);
    this.context.log(
      "notice",
      `Trying a partial resynchronization (request ${history.replid}:${offset}).`,
    );
    const failover = this.handsOver ? ["FAILOVER"] : [];
    this.request("psync", ["PSYNC", history.replid, offset, ...failover]);
  }

  private onPsyncReply(reply: string): HandshakeOutcome {
    if (reply.startsWith("+FULLRESYNC")) return this.onFullResync(reply);
    const [word, first = "", second] = reply.split(" ");
    if (reply.startsWith("+CONTINUE") && (this.resumable || this.claim !== undefined))
      return {
        kind: "continue",
        replid: first,
        descent: parseDescent(second),
        ...(reply.endsWith(` ${VERIFIED_WORD}`) && { isEndVerified: true }),
      };
    const offset = word === "-REWIND" ? integerOf(first) : null;
    if (offset !== null && this.claim !== undefined && offset >= this.claim.offset)
      return { kind: "rewind", offset };
    if (this.handsOver && reply.startsWith(alreadyPrimary)) {
      this.handsOver = false;
      this.context.log("notice", "The failover target is a master already.");
      this.sendPsync();
      return more;
    }
    if (reply.startsWith("-NOMASTERLINK") || reply.startsWith("-LOADING")) {
      this.context.log(
        "notice",
        `Master is currently unable to PSYNC but should be in the future: ${reply}`,
      );
      return this.handsOver ? refused : failed;
    }
    const known = reply.startsWith("-ERR");
    this.context.log(
      known ? "notice" : "warning",
      known
        ? `Master does not support PSYNC or is in error state (reply: ${reply})`
        : `Unexpected reply to PSYNC from master: ${reply}`,
    );
    if (this.handsOver) return refused;
    // Durable mode cannot fall back to SYNC, which provides no offsets and therefore no durable position.
    if (this.context.termState !== null) return failed;
    this.context.log("notice", "Retrying with SYNC...");
    this.send(["SYNC"]);
    return { kind: "fullSync", history: null };
  }

  private onFullResync(reply: string): HandshakeOutcome {
    const [, replid, offsetText, descent] = reply.split(" ");
    const offset = integerOf(offsetText ?? "");
    const valid = offset !== null && offset >= 0 && offset <= OFFSET_START_MAX;
    if (replid === undefined || !isReplid(replid) || !valid) {
      this.context.log("warning", "Master replied with wrong +FULLRESYNC syntax.");
      return { kind: "fullSync", history: null };
    }
    this.context.log("notice", `Full resync from master: ${replid}:${offset}`);
    return { kind: "fullSync", history: { replid, offset }, descent: parseDescent(descent) };
  }

  private request(step: ExpectedReply, parts: readonly string[]): void {
    this.expected.push(step);
    this.send(parts);
  }
}

export function isReplid(text: string): boolean {
  return text.length === REPLID_LENGTH;
}
