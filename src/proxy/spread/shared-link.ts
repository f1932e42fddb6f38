/** A forwarding connection that many clients of the same user share. */
import type { Clock } from "../../node/clock.ts";
import { withoutEcho } from "../../resp/echo.ts";
import { type Call, callOf, decode, refusalIn } from "./call.ts";
import { type Caller, callRecordBytes, type Entry, nobody, OwnerLink } from "./owner-link.ts";

export interface Sharing {
  readonly clock: Pick<Clock, "monotonicMs">;
  /**
   * Returns the login commands, and a separate link on which to test them. Undefined if the link leads to this node
   * itself, which has already authenticated the clients.
   */
  readonly login: (() => { commands: string[][]; link: OwnerLink }) | undefined;
  /** Opens another link with the same login. */
  openBypass(): OwnerLink | undefined;
  /** Called when reads switch back from the bypass link to the shared link. */
  onStrategyChanged(): void;
}

/**
 * A link that many clients share, but that behaves for each of them like a dedicated connection.
 *
 * The remote node must accept each client's login, but a connection stays logged in when its user is disabled or gets a
 * new password. So the commands of a client that logged in after the last check wait until the login has been checked
 * again. That check uses a separate link, because a failed login would not stop the commands behind it, and a
 * half-completed login would leave the link with this node's own permissions.
 *
 * A paused write must not delay the reads of other clients. While a write is stalled at the head of the queue, reads
 * are sent over a second link, the "bypass".
 */
export class SharedLink extends OwnerLink {
  /** The time at which the most recent successful login was sent to the owner. */
  private checkedMs: number;
  /**
   * Calls that are waiting for the current login check. The list is bounded by each client's limit on outstanding
   * calls, and by the limit on `orphanBytes`.
   */
  private unchecked: Pick<Entry, "call" | "caller">[] = [];
  /**
   * The entry that headed the queue at the previous cron run. `held` is the entry that was found to be stalled there,
   * if any.
   */
  private seen: Entry | undefined;
  private held: Entry | undefined;
  private bypass: OwnerLink | undefined;
  /**
   * Clients that have a call queued behind the stalled entry (`held`). Their later reads must not overtake that call.
   */
  private readonly staying = new Set<Caller>();

  constructor(
    private readonly sharing: Sharing,
    ...link: ConstructorParameters<typeof OwnerLink>
  ) {
    super(...link);
    this.checkedMs = sharing.clock.monotonicMs();
  }

  override send(call: Call, caller: Caller): void {
    const { login } = this.sharing;
    if (caller.loginMs > this.checkedMs && login !== undefined) {
      if (this.unchecked.push({ call, caller }) === 1) this.check(login());
    } else if (this.held === undefined || !this.sendAround(call, caller)) super.send(call, caller);
  }

  override orphanBytes(): number {
    let bytes = super.orphanBytes();
    for (const { call, caller } of this.unchecked)
      if (caller.isClosed) bytes += call.end - call.start + callRecordBytes;
    return bytes;
  }

  override close(reason: string): void {
    super.close(reason);
    this.release((call, caller) => caller.onLost(call, this, false));
  }

  cron(): void {
    const { first, seen } = this;
    this.seen = this.isReady ? first : undefined;
    if (this.held !== undefined && this.held !== first) {
      this.held = undefined;
      this.staying.clear();
      if (this.bypass?.denial !== undefined) this.bypass = undefined;
      this.sharing.onStrategyChanged();
    }
    if (first === undefined || first !== seen || first.call.mayBypass) return;
    this.held = first;
    this.moveReads();
  }

  /**
   * Resends the reads queued behind the stalled write over the bypass link. They run twice, but only the reply from the
   * bypass is used.
   */
  private moveReads(): void {
    if (this.held !== this.first) return;
    this.staying.clear();
    for (let entry = this.held?.next; entry !== undefined; entry = entry.next)
      if (this.sendAround(entry.call, entry.caller)) entry.caller = nobody;
  }

  /** Tries to send the call over the bypass link. Returns false if the call must use this link instead. */
  private sendAround(call: Call, caller: Caller): boolean {
    const mayPass = !this.staying.has(caller) && caller.allowsBypass();
    const bypass = mayPass ? this.readyBypass() : undefined;
    if (bypass === undefined) this.staying.add(caller);
    else bypass.send(call, caller);
    return bypass !== undefined;
  }

  /**
   * Returns the bypass link once it has logged in, opening it if necessary. Until then reads stay on this link, because
   * the owner may no longer accept the credentials.
   */
  private readyBypass(): OwnerLink | undefined {
    const { bypass } = this;
    if (bypass?.denial !== undefined) return undefined;
    if (bypass !== undefined && bypass.loss === undefined)
      return bypass.isReady ? bypass : undefined;
    this.bypass = this.sharing.openBypass();
    if (this.bypass !== undefined) this.bypass.onReady = () => this.moveReads();
    return undefined;
  }

  private check({ commands, link }: { commands: string[][]; link: OwnerLink }): void {
    const sentMs = this.sharing.clock.monotonicMs();
    let left = commands.length;
    let error: string | undefined;
    const count = (failure?: string): void => {
      error ??= failure;
      if (--left === 0) this.onChecked(link, sentMs, error);
    };
    const checker: Caller = {
      ...nobody,
      onReply: (_call, _link, bytes, start, end) => {
        const { type, text } = decode(bytes.subarray(start, end));
        count(type === "error" ? withoutEcho(text) : undefined);
      },
      onSkipped: () => count("the reply to the login is too long"),
      onRefused: (_call, _link, text) => count(text),
      onLost: () => count(),
    };
    for (const words of commands) link.send(callOf(words, -1), checker);
  }

  private onChecked(link: OwnerLink, sentMs: number, error: string | undefined): void {
    if (error === undefined && link.loss === undefined) this.checkedMs = sentMs;
    this.release((call, caller) => {
      if (error !== undefined && refusalIn(error) === undefined) caller.onDenied(call, this, error);
      else if (error !== undefined) caller.onRefused(call, this, error);
      else if (link.loss !== undefined) caller.onLost(call, link, false);
      else this.send(call, caller);
    });
  }

  private release(action: (call: Call, caller: Caller) => void): void {
    const { unchecked } = this;
    this.unchecked = [];
    for (const { call, caller } of unchecked) action(call, caller);
    for (const caller of new Set(unchecked.map((each) => each.caller))) caller.settle();
  }
}
