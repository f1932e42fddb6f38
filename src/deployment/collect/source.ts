/**
 * Defines `Source`, the interface through which the collector queries servers. The dashboard implements it with the
 * connections of the logged-in user, and the command-line tools with their own client.
 */
import { fromByteText } from "../../base/bytes/bytes.ts";
import type { Address } from "../../base/net/address.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Place } from "../groups.ts";
import { isProblem, type Problem } from "../problem.ts";

/** Each word has one character for each byte. */
export type Words = readonly string[];

/** Servers and sentinels may need different logins. */
export type LoginKind = "server" | "sentinel";

export interface Source {
  /**
   * A thorough collection waits for every node, and also asks each for its own view and its settings. The dashboard
   * repeats its collection all the time, so it only reads INFO from the other nodes and does not wait for slow ones.
   */
  readonly isThorough: boolean;
  /** True on a machine of the deployment itself, where a node that cannot be reached counts as down at once. */
  readonly reachesAllNodes?: boolean;
  /** The servers' names for renamed commands, by the usual name in capitals. */
  readonly renamed?: ReadonlyMap<string, string> | undefined;
  nowMs(): number;
  /** Returns one reply for each command. */
  ask(address: string, commands: readonly Words[], login: LoginKind): Promise<Reply[] | Problem>;
  /** Asks for INFO. */
  read(address: string, login: LoginKind): Promise<Reading>;
  /** A loopback address belongs to the machine that has named it. */
  locate(address: Address, namedBy?: Place): Promise<Place>;
}

/** The node wrote `info` at some time between the two. */
export interface Answer {
  readonly info: string;
  readonly askedMs: number;
  readonly answeredMs: number;
}

export type Reading = Answer | Problem;

export function isAnswer(reading: Reading | undefined): reading is Answer {
  return reading !== undefined && "info" in reading;
}

export function silence(text: string): Problem {
  return { code: "silent", text };
}

/** Explains an error reply. A server that is busy with a script serves nobody, so it counts as silent. */
export function refusalOf(command: string, { text }: Reply): Problem {
  if (text.startsWith("BUSY"))
    return {
      ...silence("It is busy with a script. SCRIPT KILL or FUNCTION KILL ends it."),
      shortText: "It is busy with a script.",
      obstacle: "script",
    };
  const isUnknown = text.startsWith("ERR unknown");
  const isDenied = isUnknown || /^(NOPERM|NOAUTH|WRONGPASS|DENIED)/.test(text);
  const reason = isUnknown
    ? "is disabled or renamed"
    : `is refused (${fromByteText(text.slice(0, 200))})`;
  if (isDenied) return { code: "denied", text: `${command} ${reason}` };
  return { ...silence(`${command} ${reason}`), obstacle: "error" };
}

/** Returns the first reply, unless it is an error. `command` names the command in the problem's text. */
export function firstReply(command: string, replies: readonly Reply[] | Problem): Reply | Problem {
  if (isProblem(replies)) return replies;
  const reply = replies[0]!;
  return reply.type === "error" ? refusalOf(command, reply) : reply;
}

/** Runs a command with a subcommand on a server. */
export async function askServer(
  source: Source,
  address: string,
  ...words: Words
): Promise<Reply | Problem> {
  return firstReply(words.slice(0, 2).join(" "), await source.ask(address, [words], "server"));
}

export async function askSetting(
  source: Source,
  address: string,
  name: string,
): Promise<string | Problem> {
  const reply = await askServer(source, address, "CONFIG", "GET", name);
  return isProblem(reply) ? reply : (reply.items[1]?.text ?? "");
}
