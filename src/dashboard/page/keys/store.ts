/**
 * The key browser's access to one database, as the logged-in user. It sends no command that the user's ACL rules
 * forbid, so it causes no entries in ACL LOG.
 */
import { editAttemptsMax } from "../../../base/limits.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { Batch, Failure, Words } from "../../protocol.ts";
import { type Answer, isFailure } from "../data/api.ts";

export interface Calls {
  runAll(batches: readonly Batch[]): Promise<Answer[]>;
  may(commands: readonly Words[]): Promise<readonly boolean[]>;
}

export class StoreError extends Error {
  constructor(
    readonly code: Failure["code"] | "reply",
    text: string,
  ) {
    super(text);
  }
}

export function isTooLong(error: unknown): boolean {
  return error instanceof StoreError && error.code === "too-long";
}

/** A read between WATCH and MULTI. `judge` throws if the change must not happen, and may return further writes. */
export interface Check {
  readonly command: Words;
  judge(reply: Reply): readonly Words[];
}

export interface Change {
  readonly key: string;
  /** Without checks there is one write, which is safe by itself and needs no transaction. */
  readonly checks: readonly Check[];
  readonly writes: readonly Words[];
  /** What it means if that one write replies nil, 0 or less. */
  readonly ifNothing?: string;
}

export function checkThat(
  command: Words,
  holds: (reply: Reply) => boolean,
  otherwise: string,
): Check {
  const judge = (reply: Reply): Words[] => {
    if (!holds(accepted(reply))) throw new Error(otherwise);
    return [];
  };
  return { command, judge };
}

export function commandsOf({ key, checks, writes }: Change): Words[] {
  const frame = checks.length === 0 ? [] : [["WATCH", key], ["MULTI"], ["EXEC"], ["UNWATCH"]];
  return [...writes, ...checks.map(({ command }) => command), ...frame];
}

const explanations: Readonly<Record<string, string>> = {
  CROSSSLOT:
    "In a cluster, both names must be in the same slot. " +
    "Give them the same hash tag, as in {user1}:old and {user1}:new.",
  WRONGTYPE: "The key has another type now. Reload it.",
  CLUSTERDOWN: "The cluster cannot serve this request now. See the overview for the reason.",
};

/** Throws for an error reply. */
export function accepted(reply: Reply): Reply {
  if (reply.type !== "error") return reply;
  const text = reply.text.replace(/^NOPERM (?=This user)/, "");
  throw new StoreError("reply", explanations[text.split(" ", 1)[0]!] ?? text);
}

function refusalOf(command: Words): Reply {
  const scope = command[0] === "SCAN" || command.length === 1 ? "" : " on this key";
  return { type: "error", text: `NOPERM This user may not run ${command[0]}${scope}.`, items: [] };
}

/** Rights depend on keys and options, so long values stay here. */
function withoutValues(command: Words): Words {
  const lastKeyAt = ["MEMORY", "JSON.DEBUG", "XINFO", "RENAMENX"].includes(command[0]!) ? 2 : 1;
  return command.map((word, at) => (at > lastKeyAt && word.length > 32 ? "" : word));
}

export function randomName(): string {
  return crypto.getRandomValues(new Uint32Array(4)).join("-");
}

/** The tabs of a browser share their session, and must not share a WATCH. */
const line = `keys-${randomName().slice(0, 20)}`;
/** The line carries one transaction at a time. */
let lastTransaction: Promise<unknown> = Promise.resolve();

export class Store {
  constructor(
    private readonly calls: Calls,
    /** It follows a failover, also for a form that is open. */
    public target: string,
    readonly database: number,
  ) {}

  may(commands: readonly Words[]): Promise<readonly boolean[]> {
    return this.calls.may(commands.map(withoutValues));
  }

  /** Throws if the user may not run one of the commands. */
  async require(commands: readonly Words[]): Promise<void> {
    const refused = commands[(await this.may(commands)).indexOf(false)];
    if (refused !== undefined) accepted(refusalOf(refused));
  }

  /** Returns one reply for each command; an error for those that the user may not run. */
  async ask(commands: readonly Words[]): Promise<Reply[]> {
    if (commands.length === 0) return [];
    const rights = await this.may(commands);
    const allowed = commands.filter((_, at) => rights[at]);
    const replies = allowed.length === 0 ? [] : [...(await this.send(allowed))];
    return commands.map((command, at) => (rights[at] ? replies.shift()! : refusalOf(command)));
  }

  /** Throws for an error reply. */
  async read(command: Words): Promise<Reply> {
    return accepted((await this.ask([command]))[0]!);
  }

  /** For commands whose rights are known. */
  send(commands: readonly Words[], target = this.target): Promise<readonly Reply[]> {
    return this.run({ target, database: this.database, commands });
  }

  async apply(change: Change): Promise<void> {
    await this.require(commandsOf(change));
    if (change.checks.length > 0) {
      const transaction = lastTransaction.then(() => this.transact(change));
      lastTransaction = transaction.catch(() => {});
      return transaction;
    }
    const reply = accepted((await this.send(change.writes).catch(withUnknownFate))[0]!);
    const { type, text } = reply.items[0] ?? reply;
    const isNothing = type === "nil" || (type === "integer" && Number(text) <= 0);
    if (isNothing && change.ifNothing !== undefined) throw new Error(change.ifNothing);
  }

  /**
   * EXEC fails after any change of the key. One that the checks do not mind, as of another field, means a new attempt.
   */
  private async transact({ key, checks, writes }: Change): Promise<void> {
    const { target, database } = this;
    const onLine = (commands: readonly Words[]): Promise<readonly Reply[]> =>
      this.run({ target, line: `${line}-${database}`, commands });
    const opening = [["UNWATCH"], ...(database ? [["SELECT", `${database}`]] : []), ["WATCH", key]];
    const reads = [...opening, ...checks.map(({ command }) => command)];
    for (let attempt = 0; attempt < editAttemptsMax; attempt++) {
      // The first batch fails if the line was lost since the last change.
      const replies = await onLine(reads).catch(() => onLine(reads));
      replies.slice(0, opening.length).forEach(accepted);
      const further = checks.flatMap(({ judge }, at) => judge(replies[opening.length + at]!));
      if (further.length > 0) await this.require(further);
      const all = [["MULTI"], ...writes, ...further, ["EXEC"]];
      const outcome = (await onLine(all).catch(withUnknownFate)).map(accepted).at(-1)!;
      outcome.items.forEach(accepted);
      if (outcome.type !== "nil") return;
    }
    throw new Error(
      "Other clients change this key so often that it cannot be edited safely. Nothing was saved. " +
        "Try again, or use the console.",
    );
  }

  private async run(batch: Batch): Promise<readonly Reply[]> {
    const [answer = []] = await this.calls.runAll([batch]);
    if (isFailure(answer)) throw new StoreError(answer.code, answer.text);
    return answer;
  }
}

function withUnknownFate(error: Error): never {
  if (error instanceof StoreError && error.code !== "silent") throw error;
  throw new Error(`${error.message} The change may have been made: reload the key to see.`);
}
