/**
 * The API between the dashboard page and the node that serves it. Each call is a POST to `/dashboard/api/<name>`, with
 * MessagePack in both directions. Command arguments, user names and passwords are strings with one character per byte;
 * all other strings are Unicode.
 */

import type { Fleet } from "../deployment/fleet.ts";
import type { SiteRow } from "../deployment/sites/row.ts";
import type { HistoryEvent } from "../resp/history.ts";

export const apiType = "application/msgpack";

export interface Calls {
  /** Needs no login. Null: the visitor must log in. */
  readonly session: Call<null, SessionInfo | null>;
  readonly login: Call<{ readonly user: string; readonly password: string }, SessionInfo>;
  readonly logout: Call<null, null>;
  /**
   * For each command, whether this node's rules let the user run it. Nothing runs, and nothing is logged. Missing
   * arguments count as empty.
   */
  readonly may: Call<readonly Words[], readonly boolean[]>;
  /** The batches run side by side. */
  readonly run: Call<readonly Batch[], readonly BatchResult[]>;
  /** The name on the wire. The code says "fleet", because a site is what `atoll up --join` makes. */
  readonly site: Call<null, Fleet>;
  /** Takes the addresses of nodes whose problem has `needsApproval`. They get the user's password from then on. */
  readonly approve: Call<readonly string[], null>;
  /** The newest first. */
  readonly events: Call<null, readonly HistoryEvent[]>;
  /** The sites that send to this centre. `mustSearch` starts a search of all keys, even if none is due. */
  readonly sites: Call<{ readonly mustSearch: boolean }, VisibleSites>;
  readonly "start-job": Call<Action, Job>;
  /** The running or last job of this node; null if there is none, or if the user could not have started it. */
  readonly job: Call<null, Job | null>;
  /** Takes the job's `id`. */
  readonly "stop-job": Call<number, null>;
}

interface Call<Input, Output> {
  readonly input: Input;
  readonly output: Output;
}

export type CallName = keyof Calls;
export type InputOf<Name extends CallName> = Calls[Name]["input"];
export type OutputOf<Name extends CallName> = Calls[Name]["output"];

/** The body of each response whose status is not 200. After 401 the page shows the login. */
export interface CallError {
  readonly error: string;
}

export interface SessionInfo {
  readonly user: string;
  /** False for a local visitor of a node without a password, who has nothing to log out of. */
  readonly hasLoggedIn: boolean;
  /** Of the node that serves the page. */
  readonly mode: "cluster" | "standalone" | "sentinel";
  readonly version: string;
}

export type VisibleSites =
  | { readonly kind: "forbidden"; readonly commands: readonly string[] }
  | {
      readonly kind: "list";
      /** The worst come first. */
      readonly sites: readonly SiteRow[];
      /** Sentences that say why sites may be missing. */
      readonly gaps: readonly string[];
      readonly database: number;
      readonly isSearching: boolean;
    };

export type Words = readonly string[];

/** The target for all data as one server, which is the view of the plain port. A sentinel refuses it. */
export const wholeFleet = "*";

/**
 * Commands that run in order on one connection, which is logged in as the user and speaks RESP2. Without a `line` they
 * must not block or change the connection, but a batch may begin with READONLY (to read the keys of a cluster's
 * replica), and may have ASKING before a command and MULTI with its EXEC. If MULTI fails, nothing after it is sent.
 */
export interface Batch {
  /** `wholeFleet`, or the `address` of a node of the `Fleet`. Other addresses are refused. */
  readonly target: string;
  /** Default: 0. Not for a batch with a `line`, which sends SELECT itself. */
  readonly database?: number;
  /**
   * Batches of a session with the same line and target get a connection of their own, which keeps its state (SELECT,
   * WATCH, MULTI) for some minutes and may block. If it is lost with such a state, one batch fails, and the next has a
   * new one.
   */
  readonly line?: string;
  readonly commands: readonly Words[];
}

/** `replies` has one reply in RESP2 for each command. The page decodes them, so that the node need not. */
export type BatchResult = { readonly replies: Uint8Array } | { readonly failure: Failure };

/** After `silent` and `too-long`, commands may have run. */
export interface Failure {
  /** `denied`: the node does not accept the user's login. `refused`: the dashboard does not send such a batch. */
  readonly code: "silent" | "denied" | "refused" | "too-long";
  readonly text: string;
  /** The node was not asked, because the user has not agreed to send it the password. */
  readonly needsApproval?: true;
}

/** `force` does without the primary; `takeover` also without the votes of other nodes. */
export type FailoverMode = "safe" | "force" | "takeover";

/** Nodes are named by their `address`. */
export type Action =
  | { readonly kind: "failover"; readonly replica: string; readonly mode: FailoverMode }
  | { readonly kind: "sentinel-failover"; readonly group: string }
  | { readonly kind: "add-node"; readonly address: string; readonly primary: string | null }
  | { readonly kind: "remove-node"; readonly node: string }
  | { readonly kind: "rebalance" }
  | { readonly kind: "save"; readonly nodes: readonly string[] };

export interface Job {
  readonly id: number;
  readonly action: Action;
  readonly user: string;
  readonly state: "running" | "done" | "stopped" | "failed";
  readonly progress: {
    readonly done: number;
    readonly total: number;
    readonly unit: string;
  } | null;
  /** Until its end, or until now. */
  readonly tookMs: number;
  readonly endedAgoMs: number;
  /** One sentence: what is happening, what has happened, or why it has failed. */
  readonly summary: string;
  /** The last lines of the tool's output. */
  readonly lines: readonly string[];
}

/** Of the dashboard's connections, in CLIENT LIST and SLOWLOG. */
export const clientName = "atoll-dashboard";
