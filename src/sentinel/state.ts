/**
 * The state of the Sentinel core. Times are monotonic milliseconds, where 0 means never. Strings hold one byte per
 * character.
 */
import type { Address } from "../base/net/address.ts";
import { defaultPeriods, type Periods } from "./periods.ts";
import type { Role, ServerInfo } from "./watch/server-info.ts";

/** One connection, which is opened again whenever it is lost. */
export class Wire {
  /** The number by which events and effects name the link; 0 while there is none. */
  link = 0;
  isOpen = false;
  /** A PUBLISH has no reply yet. A paused server holds it, and all that we send after it. */
  awaitsHello = false;
  attemptMs = 0;
  heardMs = 0;
  /** Requests without a reply yet. */
  pending = 0;
  /** Our own address, as the other side can reach it. */
  localIp = "";
}

/** The link for commands to a process, and whether that answers. All groups share the one to another sentinel. */
export class Contact extends Wire {
  users = 1;
  lastPingMs = 0;
  /** Since when a valid reply is missing: the oldest PING without one, or the loss of the link. */
  silentSinceMs: number;
  lastPongMs: number;
  lastValidPongMs: number;

  constructor(
    readonly address: Address,
    nowMs: number,
  ) {
    super();
    this.silentSinceMs = this.lastPongMs = this.lastValidPongMs = nowMs;
  }
}

/** A primary or a replica. */
export class Server {
  readonly kind = "server";
  readonly contact: Contact;
  /** Subscribed to the hello channel. */
  readonly subscription = new Wire();
  /** Since when we consider it down (SDOWN). */
  downSinceMs = 0;
  helloSentMs = 0;
  /** The last reply to INFO, and when it was asked for. */
  info: ServerInfo | undefined;
  infoMs = 0;
  infoAskedMs = 0;
  isInfoPending = false;
  /** A reply to an earlier question says nothing about now. */
  infoWantedMs = 0;
  /** When the question was sent that `info` answers. */
  infoAsOfMs = 0;
  roleSinceMs: number;
  /** When it last changed its own primary, we last told it to, or it came back. */
  followsSinceMs: number;
  /** When it came back with another run ID, until it has loaded its data. */
  rebootMs = 0;
  /** A failover has replaced it, and it has not been told yet. */
  isDemoted = false;
  /** Its address goes back to a hello, which anyone who may publish on a server can send. */
  isHearsay = false;
  isScriptKillSent = false;
  /** Its step towards the new primary, in a failover that we lead. */
  reconf: "sent" | "inprog" | "done" | undefined;
  reconfSentMs = 0;

  constructor(
    readonly address: Address,
    /** As it reports it; until then as expected. */
    public role: Role,
    nowMs: number,
  ) {
    this.contact = new Contact(address, nowMs);
    this.roleSinceMs = this.followsSinceMs = nowMs;
  }
}

/** Another sentinel, as a member of one group. */
export class Peer {
  readonly kind = "sentinel";
  downSinceMs = 0;
  helloSentMs = 0;
  lastHelloMs: number;
  /** Its last hello, if that has had its whole effect. */
  lastHello = "";
  /** The primary of its last hello. */
  claim: { readonly address: Address; readonly epoch: number } | undefined;
  seesPrimaryDown = false;
  askedMs = 0;
  answeredMs = 0;
  /** Its last vote that we know of. */
  vote: Vote | undefined;
  /** The last epoch for which it has answered our request for a vote, in whatever way. */
  answeredEpoch = 0;

  constructor(
    readonly id: string,
    readonly contact: Contact,
    nowMs: number,
  ) {
    this.lastHelloMs = nowMs;
  }

  get address(): Address {
    return this.contact.address;
  }
}

export type Instance = Server | Peer;

export interface Vote {
  /** Undefined after a start: the file has only the epoch. */
  readonly leader: string | undefined;
  readonly epoch: number;
}

export interface GroupSettings {
  quorum: number;
  downAfterMs: number;
  failoverTimeoutMs: number;
  parallelSyncs: number;
  /** 0: off. */
  rebootDownAfterMs: number;
  /** Empty if not set, as the scripts. */
  authUser: string;
  authPass: string;
  notificationScript: string;
  reconfigScript: string;
  /** `rename-command`, by the usual name in lower case. */
  readonly renames: Map<string, { readonly from: string; readonly to: string }>;
}

/**
 * Why we fail over. `forced` needs no election. `emptied`: the primary has restarted without its data. `confirm`
 * changes no server: it gives our primary a new epoch, so that sentinels which name another one follow.
 */
export type Cause = "down" | "forced" | "coordinated" | "emptied" | "confirm";

/** The names are those of the field `failover-state`. */
export type Step = "wait_start" | "select_slave" | "wait_promotion" | "reconf_slaves";

export interface Failover {
  readonly cause: Cause;
  readonly epoch: number;
  step: Step;
  stepMs: number;
  promoted?: Server;
}

/** When the primary came back with another run ID, and what it had before. */
export interface Restart {
  readonly atMs: number;
  readonly replicationId: string;
  readonly replicas: readonly Server[];
}

/** A primary with its replicas and its other sentinels, under one name. */
export class Group {
  replicas: Server[] = [];
  peers: Peer[] = [];
  /** Servers that we only look at, because somebody takes them for the primary. */
  rivals: Server[] = [];
  /** The epoch of the election that has chosen the primary. */
  configEpoch = 0;
  vote: Vote = { leader: undefined, epoch: 0 };
  /** Since when the quorum considers the primary down (ODOWN). */
  agreedDownSinceMs = 0;
  failover: Failover | undefined;
  /** We do not stand before this time. */
  holdUntilMs = 0;
  /** The last failover has found no replica. If one appears, the next need not wait. */
  lacksReplica = false;
  restart: Restart | undefined;
  /** Since when the primary is known to have lost data that a replica has. */
  emptiedMs = 0;
  /** Since when we see a better primary than ours, and which. */
  doubt: { readonly server: Server; readonly sinceMs: number } | undefined;
  /** Since when a peer names another primary with the same epoch. */
  disputedSinceMs = 0;
  /** The warnings that were logged since the primary last changed. */
  readonly warned = new Set<string>();

  constructor(
    readonly name: string,
    public primary: Server,
    readonly settings: GroupSettings,
  ) {}
}

/** The `sentinel` directives without a group. An empty text and the port 0 mean that they are not set. */
export interface Settings {
  announceIp: string;
  announcePort: number;
  user: string;
  password: string;
  resolveHostnames: boolean;
  announceHostnames: boolean;
  denyScriptsReconfig: boolean;
}

/** From the directives of the process. */
export interface Options {
  /** The port for other sentinels. */
  readonly port: number;
  /** `requirepass`, which without `sentinel-pass` is taken for that of the other sentinels, too. */
  readonly password: string;
}

export interface ScriptJob {
  readonly id: number;
  readonly argv: readonly string[];
  isRunning: boolean;
  /** 0 unless it runs. */
  pid: number;
  /** When it has started, or may start. */
  startMs: number;
  attempts: number;
}

export class State {
  currentEpoch = 0;
  /** The directive `loglevel`, for SENTINEL CONFIG. The process applies and saves it. */
  logLevel = "notice";
  /** In the order in which they were added. */
  readonly groups = new Map<string, Group>();
  readonly settings: Settings = {
    announceIp: "",
    announcePort: 0,
    user: "",
    password: "",
    resolveHostnames: false,
    announceHostnames: false,
    denyScriptsReconfig: true,
  };
  readonly periods: Periods = defaultPeriods();
  /** The IP addresses of host names, by the name in lower case. */
  readonly names = new Map<string, { ip: string; askedMs: number }>();
  scripts: ScriptJob[] = [];
  tiltSinceMs = 0;
  /** SENTINEL SIMULATE-FAILURE. */
  readonly crashes = { afterElection: false, afterPromotion: false };

  constructor(
    public id: string,
    public options: Options,
  ) {}
}
