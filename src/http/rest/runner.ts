/** Runs the commands of REST requests, either independently or as a transaction. */
import { restFirstResendMs, restResendMs, restResendsMax } from "../../base/limits.ts";
import type { HttpPeer } from "../../base/net/http-peer.ts";
import { httpMemoryOf } from "../../node/clients/http-memory.ts";
import type { Node } from "../../node/node.ts";
import { ReplyMark } from "../../resp/reply-ends.ts";
import type { Allowance } from "../allowance.ts";
import { type Caller, revoked } from "./admission.ts";
import { judge } from "./policy.ts";
import { LinkPool } from "./pool.ts";
import { errorIn, errorReply, type RawReply, ReplyCursor } from "./raw-reply.ts";
import { badRequest, RestRefusal } from "./refusal.ts";
import { type Answer, afterRefusal, lost, type RequestLink } from "./request-link.ts";
import { isTypedScan, runWithTypedScans } from "./typed-scan.ts";
import type { Words } from "./words.ts";

/** The options for running the commands of one REST request. */
export interface RunOptions {
  readonly caller: Caller;
  readonly peer: HttpPeer;
  /** They run in a transaction or not at all. */
  readonly isAtomic: boolean;
  readonly allowance: Allowance;
}

const dismissed = new RestRefusal(
  503,
  "ERR the primary keeps closing the client before the command runs",
);

/** Runs the commands of requests. */
export class Runner {
  private readonly pool: LinkPool;
  /** The requests that wait for replies. */
  private waitingCount = 0;

  constructor(private readonly node: Node) {
    this.pool = new LinkPool(node);
    // The memory of the HTTP port includes the responses that their sockets have not accepted yet.
    node.plain.awaitAtStop(() => this.waitingCount > 0 || httpMemoryOf(node).heldBytes > 0);
  }

  /** Returns one reply for each command. */
  run(commands: readonly Words[], options: RunOptions): Answer | Promise<Answer> {
    const answer = this.start(commands, options);
    if (!(answer instanceof Promise)) return answer;
    this.waitingCount++;
    return answer.finally(() => this.waitingCount--);
  }

  private start(commands: readonly Words[], options: RunOptions): Answer | Promise<Answer> {
    if (!commands.some(isTypedScan)) return this.judgeAndSend(commands, options);
    if (options.isAtomic) return badRequest("SCAN with WITHTYPE cannot be part of a transaction");
    return runWithTypedScans(commands, (some) => this.judgeAndSend(some, options));
  }

  private judgeAndSend(
    commands: readonly Words[],
    options: RunOptions,
    resendCount = 0,
  ): Answer | Promise<Answer> {
    const { caller, peer, isAtomic } = options;
    const permissions = commands.map((words) =>
      judge(this.node.commands, words, caller.isReadOnly),
    );
    const error = permissions.find((permission) => permission.error !== undefined)?.error;
    if (isAtomic && error !== undefined) return new RestRefusal(400, error);
    const admitted = commands.filter((_, at) => permissions[at]?.error === undefined);
    const complete = (replies: RawReply[]): Answer | Promise<Answer> => {
      if (replies.length === commands.length) return replies;
      let next = 0;
      const done: RawReply[] = [];
      for (const permission of permissions) {
        const reply = permission.error ? errorReply(permission.error) : replies[next++];
        if (reply === undefined)
          return permission.mayWait ? lost : this.resend(commands, done, options, resendCount);
        done.push(reply);
      }
      return done;
    };
    if (admitted.length === 0) return complete([]);
    const link = this.pool.take(caller, peer);
    if (link instanceof RestRefusal) return link;
    link.allowance = options.allowance;
    // A refusal of the whole request would lose what its earlier commands have removed.
    const keepsEarlier = !isAtomic && permissions.slice(0, -1).some(({ mayWrite }) => mayWrite);
    link.takesLimitError = keepsEarlier;
    const finish = (answer: Answer): Answer | Promise<Answer> => {
      const hasFailed = answer instanceof RestRefusal;
      this.pool.release(link, caller, !hasFailed && !permissions.some((it) => it.mayLeaveState));
      if (!hasFailed) return complete(answer);
      const earlier = link.repliesBeforeLimit;
      if (!keepsEarlier || earlier.length === 0) return answer;
      return complete(admitted.map((_, at) => earlier[at] ?? errorReply(answer.text)));
    };
    const answer = isAtomic ? transact(link, admitted) : link.run(admitted);
    return answer instanceof Promise ? answer.then(finish) : finish(answer);
  }

  /** Gives the commands after those that are `done` to a new client. None of them has run. */
  private async resend(
    commands: readonly Words[],
    done: readonly RawReply[],
    options: RunOptions,
    count: number,
  ): Promise<Answer> {
    const pauseMs = count === 0 ? restFirstResendMs : restResendMs;
    await new Promise<void>((resolve) => this.node.system.after(pauseMs, resolve));
    let answer: Answer = dismissed;
    if (!options.caller.holds()) answer = revoked;
    else if (count < restResendsMax)
      answer = await this.judgeAndSend(commands.slice(done.length), options, count + 1);
    return answer instanceof RestRefusal
      ? afterRefusal(done, answer, commands.length)
      : [...done, ...answer];
  }
}

/** Returns no replies if the client was dismissed before EXEC. */
async function transact(link: RequestLink, commands: readonly Words[]): Promise<Answer> {
  // If MULTI is refused, commands that were sent with it would run one by one.
  const begun = await link.run([["MULTI"]]);
  if (begun instanceof RestRefusal) return begun;
  const error = errorIn(begun[0]);
  if (error !== undefined) return new RestRefusal(400, error);
  const replies = await link.run([...commands, ["EXEC"]]);
  if (replies instanceof RestRefusal) return replies;
  const results = replies[commands.length];
  if (results !== undefined) {
    const cursor = new ReplyCursor(results);
    if (cursor.next() === ReplyMark.Array)
      return cursor.count === commands.length ? commands.map(() => cursor.take()) : lost;
  }
  // The first error is the cause of EXECABORT.
  const cause = errorIn(replies.find(errorIn));
  if (cause === undefined && results === undefined) return [];
  return new RestRefusal(400, cause ?? "EXECABORT Transaction discarded");
}
