/**
 * The dashboard's login sessions. A user without a password needs no login, but must connect from the node's own
 * machine.
 */
import { acceptsPassword, isOpen } from "../../acl/user.ts";
import {
  dashboardSessionIdleMs,
  dashboardSessionMsMax,
  dashboardSessionsMax,
} from "../../base/limits.ts";
import { tokenNames } from "../../config/unsupported-settings.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { admitsAnyone, isProtected, logWrongPassword, passwordCheck } from "../access.ts";
import { attemptsOf, networkOf, tooManyAttemptsText } from "../attempts.ts";
import type { Source } from "./source.ts";
import { CallRefusal } from "./visitor.ts";

export interface Session {
  /** Empty for the session that all local visitors of an open default user share. */
  readonly token: string;
  readonly user: string;
  /** Other nodes need it. */
  readonly password: string;
  /** The addresses to which the user has agreed to send the password. */
  readonly approved: Set<string>;
  readonly isLocalOnly: boolean;
  /** It has begun on `http-port`, so it ends with `http-dashboard`. */
  readonly needsDirective: boolean;
  readonly network: string;
  readonly startedMs: number;
  usedMs: number;
  hasEnded: boolean;
  /** Returns false once the user or the password is gone. */
  holds(): boolean;
}

export class Sessions {
  /** By their tokens. A lookup compares hashes, so its time does not show where two texts differ. */
  private readonly sessions = new Map<string, Session>();
  private isExpiryDue = false;

  constructor(
    private readonly node: BareNode,
    private readonly onEnded: (session: Session) => void,
  ) {
    node.access.changed.add(() => this.endInvalid());
    node.configuration.onChange(["http-dashboard", ...tokenNames], () => {
      this.endInvalid();
      return undefined;
    });
  }

  /** Returns the session of a call that has these tokens; undefined if the visitor must log in. */
  find(tokens: readonly string[], source: Source): Session | undefined {
    const { node } = this;
    if (!source.isLocal && isProtected(node)) throw onlyLocal("default");
    for (const token of source.isLocal ? [...tokens, ""] : tokens) {
      const session = this.sessions.get(token);
      if (session === undefined || (session.isLocalOnly && !source.isLocal)) continue;
      if (!this.isValid(session)) this.end(session);
      else {
        session.usedMs = node.clock.steadyMs();
        return session;
      }
    }
    if (source.isLocal && admitsAnyone(node, "default")) return this.add("", "default", "", source);
    // A login would be in vain.
    if (isOpen(node.access.defaultUser) && node.access.names().length === 1)
      throw this.refusalOfOpen("default");
    return undefined;
  }

  logIn(user: string, password: string, source: Source): Session {
    const { node } = this;
    const attempts = attemptsOf(node);
    const { peer, isLocal } = source;
    const nowMs = node.clock.steadyMs();
    const network = networkOf(peer.remoteIp);
    const isFamiliar = isLocal || [...this.sessions.values()].some((it) => it.network === network);
    const seconds = Math.ceil(attempts.waitMs(peer.remoteIp, isFamiliar, nowMs) / 1000);
    if (seconds > 0) throw new TooManyAttempts(seconds);
    const account = node.access.user(user);
    const hasNone = account !== undefined && isOpen(account);
    if (hasNone ? isLocal && admitsAnyone(node, user) : acceptsPassword(account, password)) {
      const token = Buffer.from(crypto.getRandomValues(new Uint8Array(32))).toString("base64url");
      return this.add(token, user, hasNone ? "" : password, source);
    }
    attempts.addFailure(peer.remoteIp, isFamiliar, nowMs);
    logWrongPassword(node, user, peer);
    if (hasNone) throw this.refusalOfOpen(user);
    throw new CallRefusal(401, "The user or the password is wrong.");
  }

  end(session: Session): void {
    if (session.hasEnded) return;
    session.hasEnded = true;
    this.sessions.delete(session.token);
    this.onEnded(session);
  }

  private refusalOfOpen(user: string): CallRefusal {
    if (admitsAnyone(this.node, user)) return onlyLocal(user);
    const cause = "A token protects this port, so the dashboard needs a password, too.";
    return new CallRefusal(403, `${cause} ${passwordAdvice(user)}.`);
  }

  private add(token: string, user: string, password: string, { peer }: Source): Session {
    const { node, sessions } = this;
    const isLocalOnly = node.access.user(user)?.passwords === "nopass";
    const nowMs = node.clock.steadyMs();
    const session: Session = {
      token,
      user,
      password,
      approved: new Set(),
      isLocalOnly,
      network: networkOf(peer.remoteIp),
      startedMs: nowMs,
      usedMs: nowMs,
      hasEnded: false,
      needsDirective: !peer.isDashboardOnly,
      holds: isLocalOnly ? () => admitsAnyone(node, user) : passwordCheck(node, user, password),
    };
    this.endInvalid();
    if (sessions.size >= dashboardSessionsMax) this.end(this.mostDispensable());
    sessions.set(token, session);
    this.expireLater();
    return session;
  }

  /**
   * The least recently used one of the user and the network that have the most, so that nobody pushes out the others.
   */
  private mostDispensable(): Session {
    const all = [...this.sessions.values()].sort((left, right) => left.usedMs - right.usedMs);
    const byUser = Map.groupBy(all, ({ user }) => user);
    const byNetwork = Map.groupBy(all, ({ network }) => network);
    const share = ({ user, network }: Session): number =>
      (byUser.get(user)?.length ?? 0) + (byNetwork.get(network)?.length ?? 0);
    return all.reduce((chosen, each) => (share(each) > share(chosen) ? each : chosen));
  }

  private isValid({ usedMs, startedMs, token, needsDirective, holds }: Session): boolean {
    const nowMs = this.node.clock.steadyMs();
    const isOld = token !== "" && nowMs - startedMs >= dashboardSessionMsMax;
    const isIdle = nowMs - usedMs >= dashboardSessionIdleMs;
    const isOff = needsDirective && !this.node.configuration.get("http-dashboard");
    return !isOld && !isIdle && !isOff && holds();
  }

  private endInvalid(): void {
    for (const session of this.sessions.values()) if (!this.isValid(session)) this.end(session);
  }

  /** So that the passwords of abandoned sessions do not stay in memory. */
  private expireLater(): void {
    if (this.isExpiryDue || this.sessions.size === 0) return;
    this.isExpiryDue = true;
    this.node.system.after(dashboardSessionIdleMs, () => {
      this.isExpiryDue = false;
      this.endInvalid();
      this.expireLater();
    });
  }
}

export class TooManyAttempts extends CallRefusal {
  constructor(readonly seconds: number) {
    super(429, tooManyAttemptsText(seconds));
  }
}

function onlyLocal(user: string): CallRefusal {
  const rule =
    "Without a password, only a browser on the node's own machine may open the dashboard, at localhost.";
  return new CallRefusal(403, `${rule} ${passwordAdvice(user)}, or use an SSH tunnel.`);
}

function passwordAdvice(user: string): string {
  return user === "default" ? "Set requirepass" : "Give this user a password";
}
