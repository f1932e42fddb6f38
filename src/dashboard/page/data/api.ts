/** The API client with which the dashboard page calls the node that serves it. */
import { decode, encode } from "@msgpack/msgpack";
import { apiPath } from "../../../base/net/http-messages.ts";
import type { Reply } from "../../../resp/reply.ts";
import {
  apiType,
  type Batch,
  type CallError,
  type CallName,
  type Failure,
  type InputOf,
  type OutputOf,
  type Words,
} from "../../protocol.ts";
import { decodeReplies } from "./replies.ts";

/** Sent to `window` when the node no longer knows the session. */
export const loggedOutEvent = "atoll-logged-out";

/** For calls that are repeated anyway. A node that is cut off keeps its connection, but never answers. */
export const pollMsMax = 8000;

/** Longer than the node waits for any reply. */
const callMsMax = 90_000;

/** The node has not handled the call, or its answer was lost. Another attempt may succeed. */
export class NoAnswer extends Error {}

/** Throws an error whose message is meant for the user. */
export async function call<Name extends CallName>(
  name: Name,
  input: InputOf<Name>,
  withinMs = callMsMax,
): Promise<OutputOf<Name>> {
  const { response, body } = await post(name, input, withinMs).catch(() => {
    throw new NoAnswer("The node that serves this page does not answer.");
  });
  if (response.status === 401 && name !== "login") dispatchEvent(new Event(loggedOutEvent));
  // A proxy, or a node that is busy with a script, answers in another form.
  if (response.headers.get("content-type") !== apiType) {
    const isText = response.headers.get("content-type")?.startsWith("text/plain");
    const start = new TextDecoder().decode(body.slice(0, 300)).trim();
    const text = isText ? start : /^\{"error":"ERR (.*)"\}$/.exec(start)?.[1];
    throw new NoAnswer(text || `The node answered with HTTP status ${response.status}.`);
  }
  const output = decode(body);
  if (!response.ok) throw new Error((output as CallError).error);
  return output as OutputOf<Name>;
}

async function post(
  name: CallName,
  input: unknown,
  withinMs: number,
): Promise<{ response: Response; body: ArrayBuffer }> {
  // Relative, so that the page also works below a path of a proxy.
  const response = await fetch(`.${apiPath}${name}`, {
    method: "POST",
    headers: { "Content-Type": apiType },
    body: encode(input).slice(),
    signal: AbortSignal.timeout(withinMs),
  });
  return { response, body: await response.arrayBuffer() };
}

export type Answer = readonly Reply[] | Failure;

export function isFailure(answer: Answer): answer is Failure {
  return "code" in answer;
}

/** Returns one answer for each batch. Error replies are replies. */
export async function runAll(batches: readonly Batch[]): Promise<Answer[]> {
  const results = await call("run", batches);
  return results.map((each) => ("failure" in each ? each.failure : decodeReplies(each.replies)));
}

/** Returns one reply for each command. Throws if the node does not answer. */
export async function run(batch: Batch): Promise<readonly Reply[]> {
  const [answer = []] = await runAll([batch]);
  if (isFailure(answer)) throw new Error(answer.text);
  return answer;
}

/** Runs one command. Throws for an error reply, too. */
export async function command(place: Omit<Batch, "commands">, words: Words): Promise<Reply> {
  const [reply] = await run({ ...place, commands: [words] });
  if (reply === undefined || reply.type === "error") throw new Error(reply?.text ?? "No reply.");
  return reply;
}
