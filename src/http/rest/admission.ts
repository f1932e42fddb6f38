/** Authenticates the sender of a REST request, and decides whether that sender may run commands at all. */

import { nameInRestToken, passwordInRestToken } from "../../acl/rest-token.ts";
import { latin1Text } from "../../base/bytes/bytes.ts";
import { restCallersMax } from "../../base/limits.ts";
import type { HttpPeer } from "../../base/net/http-peer.ts";
import { isLoopback } from "../../base/net/ip.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { Login } from "../../node/clients/plain-client.ts";
import {
  admitsAnyone,
  isProtected,
  isSameSecret,
  logWrongPassword,
  passwordCheck,
} from "../access.ts";
import { attemptsOf, networkOf, tooManyAttemptsText } from "../attempts.ts";
import { refusalOfBasic, refusalWithoutSecret } from "./browsers.ts";
import { RestRefusal } from "./refusal.ts";

export interface Caller {
  readonly login: Login;
  /** What was shown: a token of the configuration, a user's password or token, or nothing secret. */
  readonly proof: "token" | "password" | "none";
  readonly isReadOnly: boolean;
  /** Returns false once the token, the password or the user is gone. */
  holds(): boolean;
  /** Returns false also if the caller holds, but would now have another `login`. */
  isCurrent?(): boolean;
}

export const revoked = new RestRefusal(401, "WRONGPASS the credentials are no longer valid.");

const restTokenNames = ["http-rest-token", "http-rest-read-only-token"] as const;
type TokenName = (typeof restTokenNames)[number];

export class Admission {
  /** By the `Authorization` header. A lookup compares hashes, so its time does not show where two texts differ. */
  private readonly callers = new Map<string, Caller>();
  /** Networks, each with credentials that were judged for it. To repeat them is no further guess. */
  private readonly judged = new Set<string>();
  private changeCount = -1;

  constructor(private readonly node: BareNode) {}

  /** `token` is `_token` of the query. */
  admit(headers: Headers, token: string | undefined, peer: HttpPeer): Caller | RestRefusal {
    const header = headers.get("authorization");
    const shown = token === undefined ? (header ?? "") : `Bearer ${token}`;
    const caller = this.judge(shown, peer);
    if (caller instanceof RestRefusal || caller.proof === "token") return caller;
    if (isProtected(this.node) && !isLoopback(peer.remoteIp)) {
      const advice = "Set a password for the default user, or use http-rest-token.";
      return new RestRefusal(403, `DENIED Protected mode admits only local clients. ${advice}`);
    }
    const refusal = /^basic /i.test(shown) ? refusalOfBasic(headers) : undefined;
    if (refusal !== undefined || caller.proof !== "none") return refusal ?? caller;
    return refusalWithoutSecret(headers, /^bearer\b/i.test(header ?? "")) ?? caller;
  }

  /**
   * Guesses of passwords and tokens have the limit of the other routes. An address that has reached it does not learn
   * whether a further guess is right, even if another address has used those credentials.
   */
  private judge(shown: string, peer: HttpPeer): Caller | RestRefusal {
    const { node, judged } = this;
    const known = this.remembered(shown);
    if (known !== undefined && known.proof === "none") return known;
    const { remoteIp } = peer;
    const guess = `${networkOf(remoteIp)} ${shown}`;
    if (judged.has(guess) || !this.isGuess(shown)) return known ?? this.check(shown, peer);
    const attempts = attemptsOf(node);
    const nowMs = node.clock.steadyMs();
    const isFamiliar = attempts.isProven(remoteIp);
    const seconds = Math.ceil(attempts.waitMs(remoteIp, isFamiliar, nowMs) / 1000);
    if (seconds > 0) return new RestRefusal(429, `ERR ${tooManyAttemptsText(seconds)}`);
    const caller = known ?? this.check(shown, peer);
    if (caller instanceof RestRefusal) attempts.addFailure(remoteIp, isFamiliar, nowMs);
    else if (caller.proof !== "none") attempts.addSuccess(remoteIp);
    if (judged.size >= restCallersMax) judged.clear();
    judged.add(guess);
    return caller;
  }

  /** Anyone can make a user's token from a guess of the password, so those count, too. */
  private isGuess(shown: string): boolean {
    if (/^basic /i.test(shown) || nameInRestToken(shown.replace(/^\w+ +/, "")) !== undefined)
      return true;
    const hasToken = restTokenNames.some((name) => this.node.configuration.get(name) !== "");
    return hasToken && /^bearer +./is.test(shown);
  }

  private remembered(shown: string): Caller | undefined {
    const { changeCount } = this.node.configuration;
    if (changeCount !== this.changeCount) this.callers.clear();
    this.changeCount = changeCount;
    const caller = this.callers.get(shown);
    return (caller?.isCurrent?.() ?? caller?.holds()) ? caller : undefined;
  }

  private check(shown: string, peer: HttpPeer): Caller | RestRefusal {
    const { name, caller } = this.identify(shown);
    if (caller?.holds()) {
      if (this.callers.size >= restCallersMax) this.callers.clear();
      this.callers.set(shown, caller);
      return caller;
    }
    this.callers.delete(shown);
    if (shown === "")
      return new RestRefusal(401, "NOAUTH Send a token, or the name and password of a user.");
    logWrongPassword(this.node, name, peer);
    return new RestRefusal(401, "WRONGPASS invalid token or password, or the user is disabled.");
  }

  /** Returns the user that the credentials claim, and the caller if they may be right. */
  private identify(shown: string): { name: string; caller: Caller | undefined } {
    const { access, configuration } = this.node;
    const [, scheme = "", value = ""] = /^(\w+) +(.*)$/s.exec(shown) ?? [];
    if (scheme.toLowerCase() === "basic") {
      const [given, ...rest] = latin1Text(Buffer.from(value, "base64")).split(":");
      const name = given || "default";
      const isAnyone = access.user(name)?.passwords === "nopass";
      return { name, caller: isAnyone ? this.anyone(name) : this.byPassword(name, rest.join(":")) };
    }
    const token = scheme.toLowerCase() === "bearer" ? value : "";
    for (const directive of restTokenNames) {
      if (token !== "" && isSameSecret(token, configuration.get(directive)))
        return { name: "default", caller: this.byToken(directive, token) };
    }
    const name = nameInRestToken(token);
    // The SDK always sends a token, also to a node that needs none.
    if (name === undefined) return { name: "default", caller: this.anyone("default") };
    const user = access.user(name);
    const password = user && passwordInRestToken(token, name, user);
    return { name, caller: password === undefined ? undefined : this.byPassword(name, password) };
  }

  private byToken(directive: TokenName, token: string): Caller {
    const { access, configuration } = this.node;
    const required = configuration.get("requirepass");
    const withPassword = this.byPassword("default", required);
    const isKnown = withPassword.holds();
    const holds = (): boolean =>
      configuration.get(directive) === token && access.defaultUser.isEnabled;
    return {
      login: isKnown ? withPassword.login : { user: "default" },
      proof: "token",
      isReadOnly: directive === "http-rest-read-only-token",
      holds,
      isCurrent: () => holds() && withPassword.holds() === isKnown,
    };
  }

  private byPassword(name: string, password: string): Caller {
    const holds = passwordCheck(this.node, name, password);
    return { login: { user: name, password }, proof: "password", isReadOnly: false, holds };
  }

  private anyone(name: string): Caller {
    const holds = (): boolean => admitsAnyone(this.node, name);
    // With a password, other nodes judge for themselves. Without one they would take this node's word.
    return { login: { user: name, password: "" }, proof: "none", isReadOnly: false, holds };
  }
}
