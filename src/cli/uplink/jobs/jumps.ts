/**
 * Implements `atoll uplink start-now` and `atoll uplink skip`. Both are safe to use while the uplink is running;
 * `src/uplink/jump.ts` explains why.
 */

import { counted } from "../../../base/text/format.ts";
import type { Cause } from "../../../health/cause.ts";
import { shownKey } from "../../../health/uplink-text.ts";
import type { Reply } from "../../../resp/reply.ts";
import { scripts } from "../../../uplink/centre.ts";
import { CentreCopy, type Request } from "../../../uplink/copy.ts";
import { checkpointJump, type Jump, planSkip, planStartNow } from "../../../uplink/jump.ts";
import type { Source } from "../../../uplink/source.ts";
import { type Cursors, parsePosition } from "../../../uplink/watermarks.ts";
import { randomName } from "../../../uplink-daemon/forwarder.ts";
import { Line } from "../../../uplink-daemon/line.ts";
import { itemsText, type JobSession, KeyRefusal, type Plan, type SiteKey } from "./session.ts";

const changedMeanwhile = "the key has changed in the meantime; run the command again";

interface KeyJump extends SiteKey {
  readonly copy: CentreCopy;
  readonly jump: Jump;
}

export class Jumps {
  private readonly line: Line;

  /** `only` is the name of a single key to act on. */
  constructor(
    private readonly session: JobSession,
    private readonly only: string | undefined,
  ) {
    this.line = new Line(session.options.rate, () => undefined);
  }

  async startNow(): Promise<Plan> {
    const keys = await this.plan(async ({ source, keyState }, cursors) => {
      const plan = planStartNow(source, keyState, cursors);
      return plan.kind === "jump" ? plan.jump : undefined;
    });
    if (keys.length === 0)
      return { lines: [], summary: "No unsent entries or samples were found." };
    return {
      lines: keys.map(
        ({ source, jump: { items, target } }) =>
          `${shownKey(source.key)}: ${itemsText(source, items)}, up to ${source.textOf(target.through)}`,
      ),
      summary: `These will not be sent, and will not count as lost. ${this.fateOf(keys)}`,
      perform: async () =>
        `The uplink will send only new data for ${counted(await this.perform(keys), "key")}.`,
    };
  }

  /**
   * Plans a skip. Without `id`, only entries that no centre can accept are skipped, so repeating the command never
   * skips a valid entry.
   */
  async skip(id: string | undefined): Promise<Plan> {
    const waiting = await this.plan(async ({ source, keyState, run }, cursors) => {
      const plan = await run(planSkip(source, keyState, cursors));
      if (plan.kind === "refused") throw errorOf(plan.cause);
      return plan.kind === "jump" ? plan.jump : undefined;
    });
    const keys = waiting.filter(({ jump: { skipped } }) =>
      id === undefined ? skipped?.problem : skipped?.id === id,
    );
    if (keys.length > 0)
      return {
        lines: keys.map(nextItemLine),
        summary: `These will not be sent, and will count as lost. ${this.fateOf(keys)}`,
        perform: async () =>
          `Skipped one item in ${counted(await this.perform(keys), "key")}. ` +
          "A running uplink resumes when it next retries.",
      };
    if (id === undefined)
      return {
        lines: waiting.map(nextItemLine),
        summary:
          "No entry was found that is too large to send. " +
          "To skip the next item of a key for another reason, add --only KEY --id ID.",
      };
    const next = waiting[0]?.jump.skipped?.id;
    if (
      next !== undefined &&
      (next.includes("-") !== id.includes("-") || parsePosition(next) < parsePosition(id))
    )
      throw new Error(`only the next item can be skipped, which is ${next}`);
    return { lines: [], summary: `${id} was not found among the unsent entries and samples.` };
  }

  private fateOf(keys: readonly KeyJump[]): string {
    return this.session.options.outbox || keys.some(({ keyState }) => keyState.hasOutbox)
      ? "The outbox will delete the entries at the site, as if they had been sent."
      : "They stay at the site, but an outbox that is switched on later deletes the entries.";
  }

  /**
   * Plans a jump for each matching key. Each key is read at the site before the centre is queried. In the opposite
   * order, entries that an outbox deletes between the two steps would appear to be lost.
   */
  private async plan(
    jumpOf: (key: SiteKey, cursors: Cursors) => Promise<Jump | undefined>,
  ): Promise<KeyJump[]> {
    const { session, only } = this;
    await session.reach("centre");
    const sources = (await session.sources()).filter(
      ({ key }) => session.matches(key) && key === (only ?? key),
    );
    if (sources.length === 0)
      throw new Error(
        `no stream or time series ${only === undefined ? "" : `named ${shownKey(only)} `}matches the uplink's patterns`,
      );
    return session.each(
      sources,
      ({ key }) => key,
      async (source) => {
        const key = await session.read(source);
        if (key === undefined) return undefined;
        const copy = new CentreCopy(session.options.prefix, source.key);
        const question = copy.question();
        copy.onAnswer(question, await this.send(source, question));
        if (copy.cursors === undefined)
          throw new Error("the centre did not report how much of this key it has received");
        const jump = await jumpOf(key, copy.cursors);
        return jump && { ...key, copy, jump };
      },
    );
  }

  /** Performs the planned jumps, and returns the number of keys for which they succeeded. */
  private async perform(keys: readonly KeyJump[]): Promise<number> {
    const moved = await this.session.each(
      keys,
      ({ source }) => source.key,
      async ({ source, run, copy, jump }) => {
        const checkpoint = await run(checkpointJump(source, jump, randomName()));
        if (checkpoint.kind === "refused") throw errorOf(checkpoint.cause);
        const request = copy.jump(checkpoint.branch, checkpoint.cursor, jump.skipped === undefined);
        if ((await this.send(source, request)).text !== "0") throw new Error(changedMeanwhile);
        return source;
      },
    );
    return moved.length;
  }

  private send({ type }: Source, { words }: Request): Promise<Reply> {
    return this.session.call("centre", words[0]!, (peer) =>
      this.line.run(peer, scripts[type], words),
    );
  }
}

function errorOf(cause: Cause | undefined): Error {
  return cause === undefined ? new Error(changedMeanwhile) : new KeyRefusal(cause);
}

function nextItemLine({ source, jump: { skipped } }: KeyJump): string {
  const item = source.type === "stream" ? "entry" : "sample";
  return `${shownKey(source.key)}: ${skipped?.problem ?? `the next ${item} is ${skipped?.id}`}`;
}
