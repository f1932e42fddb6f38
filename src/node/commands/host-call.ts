/**
 * Types and helpers for the handlers of commands that run in the host: the call with its arguments, subcommand
 * dispatch, and common errors.
 */

import { ClientFlag, Client as Field } from "../../../assembly/abi.ts";
import type { Command } from "../../../assembly/command-ids.ts";
import { latin1, latin1Part, latin1Text, untilZero } from "../../base/bytes/bytes.ts";
import { error, type Protocol, type ReplyValue } from "../../base/redis/reply.ts";
import { parseInteger } from "../../base/text/integer.ts";
import { helpReply } from "../../commands/introspect.ts";
import type { CommandRow } from "../../commands/row.ts";
import type { BareNode } from "../bare-node.ts";
import type { Client } from "../clients/client.ts";
import type { HostCommand, HostReply } from "../host-command.ts";
import type { Node } from "../node.ts";

/** One call of a host command: the client and its arguments. */
export class HostCall<Parts extends BareNode = Node> implements HostCommand {
  readonly client: Client;
  readonly row: CommandRow;
  /** The number of arguments, with the command's name. */
  readonly count: number;

  constructor(
    readonly node: Parts,
    private readonly command: HostCommand,
  ) {
    this.client = command.client;
    this.row = command.row;
    this.count = (command.texts ?? command.argv).length;
  }

  get id(): Command {
    return this.command.id;
  }

  get insideExec(): boolean {
    return this.command.insideExec;
  }

  get nowMs(): number {
    return this.command.nowMs;
  }

  get argv(): readonly Uint8Array[] {
    return this.command.argv;
  }

  /** Returns argument `index` as Latin-1 text, one code unit per byte; empty if there is none. */
  text(index: number): string {
    const { texts } = this.command;
    if (texts !== undefined) return texts[index] ?? "";
    const argument = this.argv[index];
    return argument === undefined ? "" : latin1Text(argument);
  }

  /** Returns the arguments from `index` on in that form. */
  textsFrom(index: number): string[] {
    return this.command.texts?.slice(index) ?? this.argv.slice(index).map(latin1Text);
  }

  /**
   * Returns argument `index` in lower case, to compare it with options. Cut at `wordBytesMax`, which is longer than any
   * option.
   */
  word(index: number): string {
    const text = this.command.texts?.[index];
    if (text !== undefined) return text.slice(0, wordBytesMax).toLowerCase();
    const bytes = this.bytes(index);
    return latin1Part(bytes, 0, Math.min(bytes.length, wordBytesMax)).toLowerCase();
  }

  bytes(index: number): Uint8Array {
    const text = this.command.texts?.[index];
    return text === undefined ? (this.argv[index] ?? noBytes) : latin1(text);
  }

  /** Returns the argument as a signed 64-bit decimal integer, as `parseNumber` does; undefined if it is none. */
  integer(index: number): number | undefined {
    return parseNumber(this.text(index));
  }

  get protocol(): Protocol {
    return this.node.engine.clientWord(this.client.handle, Field.Protocol) === 3 ? 3 : 2;
  }

  get database(): number {
    return this.node.engine.clientWord(this.client.handle, Field.Database);
  }

  /**
   * Counts a failure of this command in INFO commandstats although its own reply is no error: another client gets one.
   */
  countFailure(): void {
    this.node.diagnostics.commandStats.of(this.row.fullName).failed++;
  }

  hasFlag(flag: ClientFlag): boolean {
    return (this.node.engine.clientFlags(this.client.handle) & flag) !== 0;
  }

  /** True between MULTI and EXEC. */
  get inMulti(): boolean {
    return this.hasFlag(ClientFlag.Multi);
  }
}

/** A call of a command that a sentinel has, too. */
export type BareCall = HostCall<BareNode>;

export type Handler<Parts extends BareNode = Node> = (call: HostCall<Parts>) => HostReply;

/** Makes the node run these handlers. A later one replaces an earlier one for the same command. */
export function addHandlers<Parts extends BareNode>(
  node: Parts,
  groups: readonly ReadonlyMap<Command, Handler<Parts>>[],
): void {
  for (const [id, handler] of groups.flatMap((group) => [...group])) {
    node.handlers.set(id, (command) => handler(new HostCall(node, command)));
  }
}

/** Handlers of a container command, by subcommand name. */
export type Subcommands<Parts extends BareNode = Node> = Readonly<Record<string, Handler<Parts>>>;

/**
 * Returns a handler that calls the subcommand's handler. The caller has found the subcommand's row and checked its
 * arity.
 */
export function container<Parts extends BareNode = Node>(
  subcommands: Subcommands<Parts>,
): Handler<Parts> {
  return (call) => {
    const { name } = call.row;
    return (subcommands[name] ?? (name === "help" ? help : subcommandSyntaxError))(call);
  };
}

/** The subcommand HELP of any command. */
export function help(call: BareCall): ReplyValue {
  const row = call.node.commands.rowOf(call.id);
  return (row && helpReply(row)) ?? syntaxError;
}

/** Returns the error for an unknown subcommand or a wrong number of arguments (addReplySubcommandSyntaxError). */
export function subcommandSyntaxError(call: BareCall): ReplyValue {
  const given = untilZero(call.text(1)).slice(0, 128);
  return error(
    latin1(
      `ERR unknown subcommand or wrong number of arguments for '${given}'. ` +
        `Try ${call.text(0).toUpperCase()} HELP.`,
    ),
  );
}

export const syntaxError: ReplyValue = error("ERR syntax error");
export const outOfMemory: ReplyValue = error(
  "OOM command not allowed when used memory > 'maxmemory'.",
);
export const notAnInteger: ReplyValue = error("ERR value is not an integer or out of range");

/**
 * Parses an integer of up to 64 bits. Beyond 2^53 the result is the nearest double. Returns undefined if it is none.
 */
export function parseNumber(text: string): number | undefined {
  // Most numbers are small, and need no BigInt.
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  const value = parseInteger(text);
  return value === undefined ? undefined : Number(value);
}

const noBytes = new Uint8Array(0);
const wordBytesMax = 256;
