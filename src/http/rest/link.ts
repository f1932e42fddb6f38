import type { Node } from "../../node/node.ts";
import { encodeCommands } from "../../resp/command.ts";
import { isError, type Reply } from "../../resp/reply.ts";
import { HttpLink } from "../http-link.ts";
import type { Caller } from "./admission.ts";
import { Refusal } from "./refusal.ts";
import type { Words } from "./words.ts";

/** The connection of a plain client that serves REST. */
export abstract class RestLink extends HttpLink<Node> {
  open({ login }: Caller): Refusal | undefined {
    const error = this.admit(() => this.node.plain.open(this, login));
    return error === undefined ? undefined : new Refusal(503, error);
  }

  protected writeCommands(commands: readonly Words[]): void {
    this.write(encodeCommands(commands));
  }
}

/** How this node or the primary turns a client away before any of its commands has run. */
const lastWords = [
  [401, /^WRONGPASS /],
  [403, /^NOPERM the primary /],
  [
    503,
    /^(?:ERR|LOADING) (?:no primary is|cannot open a session|this node has no|the primary cannot|max number of)/,
  ],
] as const;

/** `reply` is the first one of a client that was closed. Returns undefined if its commands may have run. */
export function notServed(reply: Reply | undefined): Refusal | undefined {
  const [status] = lastWords.find(([, pattern]) => reply && isError(reply, pattern)) ?? [];
  return status && new Refusal(status, reply?.text ?? "");
}
