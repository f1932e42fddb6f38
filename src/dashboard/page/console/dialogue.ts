/** The console's state: the commands sent so far with their replies, and the state of its connections. */
import { messageOf } from "../../../base/attempt.ts";
import { hasSecret } from "../../../commands/secrets.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { Batch, Words } from "../../protocol.ts";
import { type Answer, isFailure, runAll } from "../data/api.ts";
import { replyText } from "./lines.ts";

const exchangesMax = 100;
const typedLinesMax = 200;

export interface Exchange {
  readonly id: number;
  readonly prompt: string;
  readonly typed: string;
  /** Undefined while the command runs. */
  results?: readonly Result[];
}

export interface Result {
  /** Only if several nodes were asked. */
  readonly node?: string;
  readonly text: string;
  readonly isError: boolean;
  /** The node to which a redirection points. */
  readonly owner?: string | undefined;
}

interface ConnectionState {
  database: string;
  /** In a transaction: for each command, the database that it selects, if any. */
  queued?: (string | undefined)[] | undefined;
}

export class Dialogue {
  exchanges: Exchange[] = [];
  /** For the arrow keys, the newest last. Lines with passwords are not kept. */
  readonly typedLines: string[] = [];
  /** Tabs share the session, but must not share a transaction. */
  private readonly line = `console-${Math.random().toString(36).slice(2, 10)}`;
  private readonly states = new Map<string, ConnectionState>();
  private lastId = 0;
  /** The commands for a target run in the order in which they were typed. One that blocks holds up no other target. */
  private readonly queues = new Map<string, Promise<unknown>>();

  promptOf(target: string, label: string): string {
    const { database = "0", queued } = this.states.get(target) ?? {};
    return `${label}${database === "0" ? "" : `[${database}]`}${queued ? "(TX)" : ""}>`;
  }

  /** Adds a line that was typed. */
  begin(prompt: string, typed: string, command: Words): Exchange {
    const isSecret = hasSecret(command);
    if (!isSecret && this.typedLines.at(-1) !== typed) this.typedLines.push(typed);
    this.typedLines.splice(0, this.typedLines.length - typedLinesMax);
    const name = command.slice(0, command[0]?.toLowerCase() === "auth" ? 1 : 2).join(" ");
    const exchange = { id: ++this.lastId, prompt, typed: isSecret ? `${name} (hidden)` : typed };
    this.exchanges = [...this.exchanges.slice(1 - exchangesMax), exchange];
    return exchange;
  }

  /** One target gets a connection that keeps its state; a list gets none. */
  send(targets: string | readonly string[], command: Words): Promise<Result[]> {
    const commands = [command];
    const isOne = typeof targets === "string";
    const batches: Batch[] = isOne
      ? [{ target: targets, line: this.line, commands }]
      : targets.map((target) => ({ target, commands }));
    const queue = isOne ? targets : "";
    const results = Promise.resolve(this.queues.get(queue))
      .then(() => runAll(batches))
      .then((answers) => {
        if (isOne) this.note(targets, command, answers[0] ?? []);
        return answers.map((answer, at) => ({
          ...resultOf(command, answer),
          ...(!isOne && { node: targets[at]! }),
        }));
      })
      .catch((reason) => [{ text: messageOf(reason), isError: true }]);
    this.queues.set(queue, results);
    return results;
  }

  private note(target: string, [name = "", argument = ""]: Words, answer: Answer): void {
    if (isFailure(answer)) {
      if (answer.code !== "refused") this.states.delete(target);
      return;
    }
    const state = this.states.get(target) ?? { database: "0" };
    this.states.set(target, state);
    const { type, text, items = [] } = answer[0] ?? {};
    const selected = /^select$/i.test(name) ? argument : undefined;
    if (state.queued === undefined) {
      if (text === "OK") state.database = selected ?? state.database;
      if (text === "OK" && /^multi$/i.test(name)) state.queued = [];
    } else if (/^(?:exec|discard)$/i.test(name)) {
      const last = state.queued.findLast((each, at) => each && items[at]?.text === "OK");
      state.database = last ?? state.database;
      state.queued = undefined;
    } else if (type === "status") state.queued.push(selected);
  }
}

function resultOf(command: Words, answer: Answer): Result {
  if (isFailure(answer)) return { text: answer.text, isError: true };
  const reply = answer[0] as Reply;
  const isError = reply.type === "error";
  const owner = isError ? /^MOVED \d+ (\S+)$/.exec(reply.text)?.[1] : undefined;
  return { text: replyText(command, reply), isError, owner };
}
