/**
 * Runs the proxy for plain clients in the test's process, with a cluster layout, clock and links that the test
 * controls.
 */
import { Setting } from "../../../assembly/settings.ts";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import type { ClientLink } from "../../../src/node/clients/client.ts";
import type { Login, PlainClient } from "../../../src/node/clients/plain-client.ts";
import { Observers } from "../../../src/node/observers.ts";
import { PlainFront, type RemoteStrategies } from "../../../src/proxy/front.ts";
import type { Route } from "../../../src/proxy/layout.ts";
import { wholeNode } from "../servers/bare-node.ts";

/** A link that accepts everything, and reports its end as a connection does. */
export class TestLink implements ClientLink {
  readonly remoteAddress = "127.0.0.1:1";
  readonly localAddress = "127.0.0.1:7777";
  readonly fileDescriptor = -1;
  readonly unixSocket = false;
  readonly pendingBytes: number = 0;
  readonly pendingCount = 0;
  client: PlainClient | undefined;
  isPaused = false;
  isClosed = false;
  private received = "";

  /** Sends these inline commands at once. Returns the bytes that have arrived since the last call. */
  say(...lines: string[]): string {
    if (lines.length > 0) this.client?.receive(latin1(`${lines.join("\r\n")}\r\n`));
    const text = this.received;
    this.received = "";
    return text;
  }

  send(memory: Uint8Array, at: number, length: number): void {
    if (!this.isClosed) this.received += latin1Text(memory.subarray(at, at + length));
  }

  offer(): number {
    return 0;
  }

  pauseReading(): void {
    this.isPaused = true;
  }

  resumeReading(): void {
    this.isPaused = false;
  }

  closeAfterSending(): void {
    this.destroy();
  }

  destroy(): void {
    this.isClosed = true;
    this.client?.close();
  }
}

/** The engine is in cluster mode and owns no slot, so only a client that may use any slots reaches keys. */
export class FrontRig {
  private readonly actions: (() => void)[] = [];
  readonly node = wholeNode((action) => this.actions.push(action));
  readonly front: PlainFront;
  private readonly changing = new Observers();
  private nowMs = 1;

  constructor(
    private route: Route = { strategy: "direct" },
    strategies: RemoteStrategies = {},
  ) {
    const { node, changing } = this;
    node.configuration.overwrite("cluster-enabled", true);
    node.engine.setSetting(Setting.ClusterEnabled, 1);
    node.clock.steadyMs = () => this.nowMs;
    const layout = {
      changing,
      route: () => this.route,
      watchFailovers: () => {},
      isGone: () => false,
    };
    this.front = new PlainFront(node, layout, strategies);
  }

  open(login?: Login): TestLink {
    const link = new TestLink();
    link.client = this.front.open(link, login);
    return link;
  }

  /** Changes the layout in a turn of its own, as the cluster does. `after` stands for the effects that follow. */
  change(route: Route, after?: () => void): void {
    this.node.execution.asTurn(() => {
      this.route = route;
      this.changing.notify();
      after?.();
    });
    this.runSoon();
  }

  /** Advances the clock, and runs the front's cron. */
  pass(milliseconds: number): void {
    this.nowMs += milliseconds;
    this.front.cron(this.nowMs);
    this.runSoon();
  }

  runSoon(): void {
    while (this.actions.length > 0) this.actions.shift()?.();
  }
}
