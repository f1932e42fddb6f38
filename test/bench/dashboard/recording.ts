/**
 * The calls of an open page, recorded in Chromium and repeated at the same pace. A running Chromium would take a core
 * from the load generator, and users have it on another machine.
 */
import type { Locator } from "playwright-core";
import { apiPath } from "../../../src/base/net/http-messages.ts";
import { TestBrowser } from "../../support/dashboard/browser.ts";
import { DashboardClient } from "../../support/dashboard/dashboard.ts";
import { elapse } from "../../support/run/time.ts";
import type { View } from "./fleet.ts";

interface Call {
  readonly atMs: number;
  readonly name: string;
  readonly body: Uint8Array;
}

const STEP_MS = 20;

/** Opens all views at once, and returns for each what it has called from its opening until `lengthMs` later. */
export async function record(
  httpPort: number,
  views: readonly View[],
  lengthMs: number,
): Promise<Recording[]> {
  const browser = await TestBrowser.start();
  const found = views.map((): Call[] => []);
  const contents: Locator[] = [];
  try {
    for (const [index, view] of views.entries()) {
      let startMs: number | undefined;
      const { page } = await browser.open(httpPort, {
        at: view.at,
        onRequest: (request) => {
          const [, name] = request.url().split(apiPath);
          if (name === undefined) return;
          startMs ??= performance.now();
          const atMs = performance.now() - startMs;
          if (atMs < lengthMs) found[index].push({ atMs, name, body: request.postDataBuffer()! });
        },
      });
      contents.push(page.locator(view.content).first());
    }
    await elapse(lengthMs);
    for (const content of contents) await content.waitFor();
  } finally {
    await browser.stop();
  }
  return found.map((calls) => new Recording(new DashboardClient(httpPort), calls, lengthMs));
}

/** It plays in a loop, and continues where it was paused. */
export class Recording {
  private playedMs = 0;
  private sentCount = 0;

  constructor(
    private readonly client: DashboardClient,
    readonly calls: readonly Call[],
    private readonly lengthMs: number,
  ) {}

  rewind(): void {
    this.playedMs = 0;
    this.sentCount = 0;
  }

  /** Plays until `work` has ended. Throws if the node refuses a call. */
  async during<Result>(work: Promise<Result>): Promise<Result> {
    const startMs = performance.now() - this.playedMs;
    const answers: Promise<number | string>[] = [];
    const ended = work.then(() => true);
    do {
      this.playedMs = performance.now() - startMs;
      for (let call = this.due(); call !== undefined; call = this.due()) {
        this.sentCount++;
        answers.push(this.client.post(call.name, call.body).then(({ status }) => status, String));
      }
    } while (!(await Promise.race([ended, elapse(STEP_MS)])));
    const refusal = (await Promise.all(answers)).find((status) => status !== 200);
    if (refusal !== undefined) throw new Error(`a recorded call has failed: ${refusal}`);
    return work;
  }

  private due(): Call | undefined {
    const { calls, sentCount } = this;
    const call = calls[sentCount % calls.length];
    const loopMs = Math.floor(sentCount / calls.length) * this.lengthMs;
    return call !== undefined && loopMs + call.atMs <= this.playedMs ? call : undefined;
  }
}
