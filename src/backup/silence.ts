/**
 * An inactivity timeout for requests to a backup store. It measures the time without progress, so that a request on a
 * slow link is not aborted.
 */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { attempt } from "../base/attempt.ts";

/** So often within the deadline, the sockets are looked at. */
const pollsPerDeadline = 8;
const bytesPerTimeout = 256 * 1024;

export interface Patience {
  /** The value of `--timeout`. */
  readonly timeoutMs: number;
  /** Called when a long request has got further. */
  readonly onFlow?: () => void;
}

export class Silence implements Disposable {
  readonly ms: number;
  private readonly controller = new AbortController();
  private readonly timer: NodeJS.Timeout;
  private watcher: NodeJS.Timeout | undefined;

  /** Each 256 KB of a request add one timeout, because proxies and caches take them long before the target has them. */
  constructor(
    private readonly patience: Patience,
    bytes: number,
  ) {
    this.ms = Math.ceil(patience.timeoutMs * (1 + bytes / bytesPerTimeout));
    const text = `no answer in ${Math.ceil(this.ms / 1000)} s`;
    this.timer = setTimeout(() => this.controller.abort(new Error(text)), this.ms);
  }

  get signal(): AbortSignal {
    return this.controller.signal;
  }

  onFlow(): void {
    this.signal.throwIfAborted();
    this.timer.refresh();
    this.patience.onFlow?.();
  }

  /** `fetch` does not tell how far an upload is, but the kernel does. */
  watchSockets(): void {
    let before: string | undefined;
    this.watcher = setInterval(() => {
      const now = attempt(sendQueues);
      if (now !== (before ?? now) && !this.signal.aborted) this.onFlow();
      before = now;
    }, this.ms / pollsPerDeadline);
  }

  [Symbol.dispose](): void {
    clearTimeout(this.timer);
    clearInterval(this.watcher);
  }
}

/**
 * Returns the bytes that wait for an acknowledgement, for each connection of this process: proc_net_tcp in the kernel's
 * manual.
 */
function sendQueues(): string {
  const own = new Set(
    readdirSync("/proc/self/fd").map((name) =>
      attempt(() => readlinkSync(`/proc/self/fd/${name}`)),
    ),
  );
  return ["tcp", "tcp6"]
    .flatMap(
      (name) => attempt(() => readFileSync(`/proc/self/net/${name}`, "latin1").split("\n")) ?? [],
    )
    .map((line) => line.trim().split(/\s+/))
    .filter((fields) => own.has(`socket:[${fields[9]}]`))
    .map((fields) => fields[4]?.split(":")[0])
    .join();
}
