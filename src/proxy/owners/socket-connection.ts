/** A client's own socket to an owner that has no tunnels, such as Redis. `OwnerRoute` opens it. */
import { ByteSink } from "../../base/bytes/byte-sink.ts";
import { concat } from "../../base/bytes/bytes.ts";
import { forwardedBatchBytes } from "../../base/limits.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { forwarderPrefix, scriptErrorMarkField } from "../../node/clients/plain-client.ts";
import { encodeCommand } from "../../resp/command.ts";
import { withoutEcho } from "../../resp/echo.ts";
import type { SocketEvents } from "../../resp/link.ts";
import { ReplyReader } from "../../resp/reader.ts";
import type { Reply } from "../../resp/reply.ts";
import { refusalIn } from "../spread/call.ts";
import type { ConnectionUser, Ending, OwnerConnection, Profile } from "./connection.ts";
import { greetingOf, reloginOf } from "./login.ts";
import type { OwnerSocket } from "./whereabouts.ts";

/** What a connection needs from its route. */
export interface SocketRoute {
  readonly node: BareNode;
  readonly myId: string;
  dial(events: SocketEvents): OwnerSocket;
  onLoggedIn(connection: SocketConnection): void;
  /** `isUnreached` is true if the socket has failed before the owner replied anything. */
  onClosed(connection: SocketConnection, isUnreached: boolean): void;
}

const emptyLine = Uint8Array.of(0x0d, 0x0a);

/**
 * The login takes a round trip, and no command is sent until it has succeeded. A command behind a failed login would
 * run with another user's rights, or in another database.
 */
export class SocketConnection implements OwnerConnection {
  readonly carrier: object = this;
  remoteId: string | undefined;
  marksErrors = false;
  /** When the current login began (`Clock.steadyMs`). Undefined once it has succeeded. */
  loginSinceMs: number | undefined;
  private readonly socket: OwnerSocket;
  private profile: Profile | undefined;
  private loginReplies = 0;
  private loginReader: ReplyReader | undefined;
  private hasAnswered = false;
  private readonly unsent = new ByteSink();
  private isFlushDue = false;
  private isClosed = false;

  constructor(
    private readonly route: SocketRoute,
    private readonly user: ConnectionUser,
  ) {
    this.socket = route.dial({
      onOpen: () => undefined,
      onData: (bytes) => this.onData(bytes),
      onClose: (reason) => this.fail(reason),
    });
    this.logIn(user.profile);
    user.onOpen(this);
  }

  logIn(profile: Profile): void {
    const { node, myId } = this.route;
    const before = this.profile;
    const commands = before === undefined ? greetingOf(node, profile) : reloginOf(node, profile);
    const names = ["SETNAME", scriptErrorMarkField, "SETNAME", forwarderPrefix + myId];
    if (profile.protocol !== before?.protocol)
      commands.push(["HELLO", String(profile.protocol), ...names]);
    if (profile.database !== (before?.database ?? 0))
      commands.push(["SELECT", String(profile.database)]);
    if (profile.noTouch !== (before?.noTouch ?? false))
      commands.push(["CLIENT", "NO-TOUCH", profile.noTouch ? "ON" : "OFF"]);
    this.profile = profile;
    this.loginSinceMs = node.clock.steadyMs();
    this.loginReplies = commands.length;
    this.loginReader = new ReplyReader({ bytesMax: forwardedBatchBytes });
    this.socket.write(concat(commands.map(encodeCommand)));
  }

  send(bytes: Uint8Array, start: number, end: number): void {
    if (end - start > forwardedBatchBytes) {
      this.flush();
      this.socket.write(bytes.subarray(start, end));
      return;
    }
    this.unsent.appendPart(bytes, start, end);
    if (this.unsent.length > forwardedBatchBytes) this.flush();
    else if (!this.isFlushDue) {
      this.isFlushDue = true;
      this.route.node.system.soon(this.flush);
    }
  }

  private readonly flush = (): void => {
    const { unsent } = this;
    this.isFlushDue = false;
    if (!this.isClosed && unsent.length > 0) this.socket.send(unsent.buffer, 0, unsent.length);
    unsent.clear(forwardedBatchBytes / 4);
  };

  setPaused(isPaused: boolean): void {
    if (isPaused) this.socket.pauseReading();
    else this.socket.resumeReading();
  }

  /** Only a tunnel can carry a limit. */
  limitReplies(): void {}

  /** Closing the socket would also cost the replies to commands that are only slow. */
  reportLeft(): void {}

  /** Keeps the owner's `timeout` from closing the connection. An empty line gets no reply, and needs no right. */
  keepAlive(): void {
    if (this.loginSinceMs !== undefined) return;
    this.flush();
    this.socket.write(emptyLine);
  }

  close(isUnreached = false): void {
    if (this.isClosed) return;
    this.flush();
    this.isClosed = true;
    this.socket.close();
    this.route.onClosed(this, isUnreached);
  }

  /** Ends the connection because the owner cannot be reached. */
  fail(reason: string): void {
    const kind = this.loginSinceMs === undefined ? "lost" : "refused";
    this.end({ kind, reason }, !this.hasAnswered);
  }

  private end(ending: Ending, isUnreached = false): void {
    if (this.isClosed) return;
    this.close(isUnreached);
    this.user.onEnded(ending);
  }

  private onData(bytes: Uint8Array): void {
    const { loginReader } = this;
    if (this.isClosed) return;
    this.hasAnswered = true;
    if (loginReader === undefined) {
      this.user.onData(bytes, 0, bytes.length);
      return;
    }
    for (const reply of loginReader.read(bytes)) if (!this.isClosed) this.onLoginReply(reply);
    if (loginReader.fault !== undefined) this.fail("the reply to the login is not valid");
  }

  private onLoginReply({ type, text, items }: Reply): void {
    if (this.loginReplies === 0) {
      this.fail("an unexpected reply");
      return;
    }
    if (type === "error") {
      const reason = withoutEcho(text);
      this.end({ kind: refusalIn(reason) === undefined ? "denied" : "refused", reason });
      return;
    }
    for (let at = 0; at < items.length; at += 2) {
      if (items[at]?.text === "id") this.remoteId = items[at + 1]?.text;
      if (items[at]?.text === scriptErrorMarkField) this.marksErrors = true;
    }
    if (--this.loginReplies > 0) return;
    this.loginReader = undefined;
    this.loginSinceMs = undefined;
    this.route.onLoggedIn(this);
    this.user.onReady();
  }
}
