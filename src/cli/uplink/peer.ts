/** One server at either end of an uplink: a connection that logs in, notices silence, and is opened again after a pause. */
import { type Address, addressText } from "../../base/address.ts";
import { messageOf } from "../../base/attempt.ts";
import { toByteText } from "../../base/bytes.ts";
import { shortReplyLimits } from "../../base/limits.ts";
import { openLink } from "../../remote/open-link.ts";
import type { TlsOptions } from "../../remote/tls-options.ts";
import type { Link, Loss } from "../../resp/link.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Command } from "../../uplink/source.ts";
import { bytesOf } from "../../uplink/track.ts";

export interface Access {
  readonly tls: TlsOptions;
  /** Each must succeed. */
  readonly login: readonly Command[];
  /** These may fail. */
  readonly wishes: readonly Command[];
}

export interface PeerOptions {
  /** Reads the files for each connection, so that a new password or certificate needs no restart. Throws if they are bad. */
  accessTo(address: Address): Access;
  /** For connecting, and of silence while a reply is due. */
  readonly timeoutMs: number;
  readonly pauseMsMax: number;
}

const pauseMsMin = 100;
/** A refused login costs a whole handshake on a metered line, and is seldom mended soon. */
const refusedPauseFactor = 10;
/** A longer request gets a longer timeout, in proportion. */
const bytesPerTimeout = 32 * 1024;

interface Request {
  readonly command: Command;
  readonly done: (reply: Reply | undefined) => void;
}

export class Connection {
  /** When the last reply came, or the wait for one began. */
  private heardMs = performance.now();
  /** The scripts that the server has got on this connection. */
  readonly scripts = new Set<string>();
  private unsent: Request[] = [];
  /** The sizes of the requests that wait for their replies. */
  private readonly sizes: number[] = [];
  private watchdog: ReturnType<typeof setTimeout> | undefined;
  private hasBlamed = false;

  constructor(
    private readonly link: Link,
    private readonly timeoutMs: number,
    private readonly onSilence: () => void,
  ) {}

  get loss(): Loss | undefined {
    return this.link.loss;
  }

  /** Resolves with undefined if the connection ends first. The requests of one turn leave in one write. */
  call(command: Command): Promise<Reply | undefined> {
    return new Promise((done) => {
      if (this.unsent.push({ command, done }) === 1) setImmediate(() => this.flush());
    });
  }

  close(): void {
    this.link.close();
  }

  private flush(): void {
    const requests = this.unsent;
    this.unsent = [];
    if (this.sizes.length === 0) this.heardMs = performance.now();
    this.link.together(() => {
      for (const { command, done } of requests) {
        this.sizes.push(bytesOf(command));
        this.link.request(command, (outcome) => done(this.replyOf(outcome)));
      }
    });
    this.watch();
  }

  private replyOf(outcome: Reply | Loss): Reply | undefined {
    this.sizes.shift();
    this.heardMs = performance.now();
    if (outcome.type !== "loss") return outcome;
    // Only the oldest request has caused this.
    if (outcome.code !== "tooLong" || this.hasBlamed) return undefined;
    this.hasBlamed = true;
    return { type: "error", text: "an entry is too large", items: [] };
  }

  /** The link's own deadlines do not fit: on a slow line a request may wait long, as long as earlier ones get replies. */
  private watch(): void {
    const [size] = this.sizes;
    if (size === undefined || this.watchdog !== undefined) return;
    const patienceMs = this.timeoutMs * Math.max(1, size / bytesPerTimeout);
    const leftMs = this.heardMs + patienceMs - performance.now();
    if (leftMs <= 0) {
      this.link.close(`no reply in ${Math.round(patienceMs) / 1000} s`);
      this.onSilence();
    } else {
      const again = (): void => {
        this.watchdog = undefined;
        this.watch();
      };
      this.watchdog = setTimeout(again, Math.min(leftMs, this.timeoutMs));
    }
  }
}

export class Peer {
  /** Why the last connection or attempt has failed, until the next one succeeds. One character for each byte. */
  trouble: string | undefined;
  /** Undefined unless it is open and logged in. */
  connection: Connection | undefined;
  private opening: Promise<void> | undefined;
  private openedMs = 0;
  private retryMs = 0;
  private pauseMs = 0;

  /** `onChange` is called when a connection is ready, has ended, or could not be made. */
  constructor(
    readonly address: Address,
    private readonly options: PeerOptions,
    private readonly onChange: () => void,
  ) {}

  /** Why there is no connection. */
  get problem(): string {
    return this.trouble ?? "not connected yet";
  }

  /** Resolves when the attempt has ended, or at once during the pause after a failure. */
  open(): Promise<void> | undefined {
    if (this.connection === undefined && performance.now() >= this.retryMs) {
      this.opening ??= this.connect()
        .catch((error: unknown) => this.fail(toByteText(messageOf(error))))
        .then(() => {
          this.opening = undefined;
          this.onChange();
        });
    }
    return this.opening;
  }

  close(): void {
    this.connection?.close();
    this.connection = undefined;
  }

  drop(reason: string): void {
    if (this.connection === undefined) return;
    this.close();
    this.fail(reason, true);
    this.onChange();
  }

  private async connect(): Promise<void> {
    const { timeoutMs } = this.options;
    const { tls, login, wishes } = this.options.accessTo(this.address);
    const onLoss = (): void => this.noticeLoss();
    const link = await openLink(
      { ...this.address, tls, isMetered: true },
      { ...shortReplyLimits, connectMsMax: timeoutMs, onLoss },
    );
    const connection = new Connection(link, timeoutMs, onLoss);
    const replies = await Promise.all([...login, ...wishes].map((each) => connection.call(each)));
    const refusal = replies.find(
      (reply, at) =>
        reply?.type === "error" && (at < login.length || /^(?:NOAUTH|DENIED)/.test(reply.text)),
    );
    if (refusal === undefined && link.loss === undefined) {
      this.connection = connection;
      this.trouble = undefined;
      this.openedMs = performance.now();
      return;
    }
    const reason = refusal?.text ?? link.loss?.text ?? "";
    link.close();
    const isRefused = refusal !== undefined || reason.includes("certificate");
    this.fail(reason.replace("no name of tls-expected-peer-name", "another name"), isRefused);
  }

  private noticeLoss(): void {
    const loss = this.connection?.loss;
    if (loss === undefined) return;
    this.connection = undefined;
    // A connection that always ends at once must not be opened as fast as possible.
    if (performance.now() > this.openedMs + this.pauseMs) this.pauseMs = 0;
    this.fail(loss.text);
    this.onChange();
  }

  private fail(reason: string, isRefused = false): void {
    const pauseMsMax = this.options.pauseMsMax * (isRefused ? refusedPauseFactor : 1);
    this.trouble = `${addressText(this.address)}: ${reason.replace(/\.$/, "")}`;
    this.pauseMs = Math.min(Math.max(2 * this.pauseMs, pauseMsMin), pauseMsMax);
    this.retryMs = performance.now() + this.pauseMs;
  }
}
