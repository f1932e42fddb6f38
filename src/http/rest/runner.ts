import type { HttpPeer } from "../../base/http-peer.ts";
import type { Node } from "../../node/node.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Caller } from "./admission.ts";
import { errorReply } from "./formats.ts";
import { judge } from "./policy.ts";
import { LinkPool } from "./pool.ts";
import { Refusal } from "./refusal.ts";
import type { Answer, RequestLink } from "./request-link.ts";
import type { Words } from "./words.ts";

/** Runs the commands of requests. */
export class Runner {
  private readonly pool: LinkPool;

  constructor(private readonly node: Node) {
    this.pool = new LinkPool(node);
  }

  /** Returns one reply for each command. With `isAtomic`, they run in a transaction or not at all. */
  run(
    commands: readonly Words[],
    isAtomic: boolean,
    caller: Caller,
    peer: HttpPeer,
  ): Answer | Promise<Answer> {
    const verdicts = commands.map((words) => judge(this.node.commands, words, caller.isReadOnly));
    const error = verdicts.find((verdict) => verdict.error !== undefined)?.error;
    if (isAtomic && error !== undefined) return new Refusal(400, error);
    const admitted = commands.filter((_, at) => verdicts[at]?.error === undefined);
    const withErrors = (replies: Reply[]): Reply[] => {
      let next = 0;
      return verdicts.map((it) => (it.error ? errorReply(it.error) : (replies[next++] as Reply)));
    };
    if (admitted.length === 0) return withErrors([]);
    const link = this.pool.take(caller, peer);
    if (link instanceof Refusal) return link;
    const finish = (answer: Answer): Answer => {
      const hasFailed = answer instanceof Refusal;
      this.pool.release(link, caller, !hasFailed && !verdicts.some((it) => it.mayLeaveState));
      return hasFailed || error === undefined ? answer : withErrors(answer);
    };
    const answer = isAtomic ? transact(link, admitted) : link.run(admitted);
    return answer instanceof Promise ? answer.then(finish) : finish(answer);
  }
}

async function transact(link: RequestLink, commands: readonly Words[]): Promise<Answer> {
  // If MULTI is refused, commands that were sent with it would run one by one.
  const begun = await link.run([["MULTI"]]);
  if (begun instanceof Refusal) return begun;
  if (begun[0]?.type === "error") return new Refusal(400, begun[0].text);
  const replies = await link.run([...commands, ["EXEC"]]);
  if (replies instanceof Refusal) return replies;
  const results = replies.at(-1) as Reply;
  if (results.type === "array") return [...results.items];
  // The first error is the cause of EXECABORT.
  const cause = replies.find(({ type }) => type === "error");
  return new Refusal(400, cause?.text ?? "EXECABORT Transaction discarded");
}
