/**
 * Checks a command against the ACL rules of a user. Only clients with `ClientFlag.Restricted` come here. The host
 * compiles the rules (`src/acl/compile.ts`) into selectors that follow each other, up to one of length 0.
 * The name of the user follows, for errors, and ends with a zero byte.
 *
 *   selector  │ u32 length │ u32 SelectorFlag │ one bit per command, by `row.stat` │ rule │ rule │ ...
 *   rule      │ u16 Permit │ u16 command │ u32 length │ pattern, the command's first argument, or a database │
 */
import { ClientFlag, DatabaseUse, Denial, Permit, SelectorFlag, SelectorLayout } from "../abi";
import { bytesEqual } from "../base/bytes";
import { ClientState } from "../base/client";
import { Arg, argc, argv, client, clientFlags, setArguments } from "../base/frame";
import { alloc, canAllocate, free } from "../base/memory";
import { Command, CommandFlag, CommandLimit } from "../command-ids";
import { CommandRow, findCommand, findSubcommand, sameIgnoringCase } from "../command-table";
import { countDatabases } from "../keyspace/database";
import { globMatch } from "../protocol/glob";
import { parsedInt64, parseInt64 } from "../protocol/number";
import { databaseOfArgument } from "../types/keys/databases";
import { Keys } from "./command-keys";

@unmanaged
class Selector {
  length: u32;
  flags: u32;

  @inline static at(ptr: usize): Selector {
    return changetype<Selector>(ptr);
  }
  @inline get rules(): usize {
    return changetype<usize>(this) + <usize>SelectorLayout.Rules;
  }
  @inline get end(): usize {
    return changetype<usize>(this) + this.length;
  }
  @inline hasCommand(stat: u32): bool {
    const byte = <u32>load<u8>(changetype<usize>(this) + (stat >> 3), SelectorLayout.Commands);
    return ((byte >> (stat & 7)) & 1) != 0;
  }
}

if ((SelectorLayout.Rules - SelectorLayout.Commands) * 8 < CommandLimit.Rows) {
  ERROR("SelectorLayout must have a bit for each of CommandLimit.Rows");
}

@unmanaged
class Rule {
  permits: u16;
  command: u16;
  length: u32;

  @inline static at(ptr: usize): Rule {
    return changetype<Rule>(ptr);
  }
  @inline get text(): usize {
    return changetype<usize>(this) + offsetof<Rule>();
  }
  @inline get end(): usize {
    return this.text + this.length;
  }
}

/**
 * Four bytes for each command: the `Permit` bits that its first key needs (0: it has no keys), those for its other
 * keys, its `DatabaseUse`, and an unused one.
 */
const keyPermitsPointer: usize = memory.data(CommandLimit.Rows * 4, 16);

export function keyPermitsPtr(): usize {
  return keyPermitsPointer;
}

/** Returns the address for the compiled rules of a user; 0 when memory is short. */
export function permissionsNew(bytes: u32): usize {
  return canAllocate(bytes) ? alloc(bytes) : 0;
}

export function permissionsFree(ptr: usize): void {
  free(ptr);
}

/** Assigns compiled ACL rules to a client. If `permissions` is 0, the client is unrestricted. */
export function clientSetPermissions(ptr: usize, permissions: usize): void {
  const state = ClientState.at(ptr);
  state.permissions = permissions;
  if (permissions != 0) state.flags |= ClientFlag.Restricted;
  else state.flags &= ~ClientFlag.Restricted;
}

/** Returns the address of the name of the current client's user. The client must be restricted. */
export function userNamePtr(): usize {
  let each = Selector.at(ClientState.at(client).permissions);
  while (each.length != 0) each = Selector.at(each.end);
  return changetype<usize>(each) + sizeof<u32>();
}

let deniedAt: i32 = 0;

/** Returns the index of the key, channel or database that the last check has refused; 0: no argument names it. */
export function deniedArgument(): i32 {
  return deniedAt;
}

/** Checks a command in a database, without running it. The command must exist. */
export function permissionsCheck(
  permissions: usize,
  count: u32,
  pairs: usize,
  database: u32,
): Denial {
  const runningCount = argc;
  const runningPairs = argv;
  setArguments(count, pairs);
  let row = changetype<CommandRow>(findCommand(Arg.ptr(0), Arg.length(0)));
  if (row.firstChild != 0 && count > 1) {
    row = changetype<CommandRow>(findSubcommand(row, Arg.ptr(1), Arg.length(1)));
  }
  const denial = checkSelectors(permissions, row, 0, database);
  setArguments(runningCount, runningPairs);
  return denial;
}

/** Checks the current command of a restricted client. */
export function denialOf(row: CommandRow): Denial {
  const state = ClientState.at(client);
  const queues = (clientFlags & (ClientFlag.Multi | ClientFlag.Executing)) == ClientFlag.Multi;
  return checkSelectors(state.permissions, row, 0, queues ? state.queuedDatabase : state.database);
}

/** Returns whether the current command may read keys that are not among its arguments, as SORT does. */
export function mayReadAllKeys(row: CommandRow): bool {
  if ((clientFlags & ClientFlag.Restricted) == 0) return true;
  const state = ClientState.at(client);
  return (
    checkSelectors(state.permissions, row, SelectorFlag.ReadsAllKeys, state.database) == Denial.None
  );
}

let checkedRow: usize = 0;
let checkedPermits: u32 = 0;

/**
 * Returns a function that says whether the current command has these `Permit`s for a key that is not among its
 * arguments.
 */
export function keyCheckFor(row: CommandRow, permits: u32): (key: usize, length: u32) => bool {
  checkedRow = changetype<usize>(row);
  checkedPermits = Permit.Key | permits;
  return mayUseKey;
}

function mayUseKey(key: usize, length: u32): bool {
  if ((clientFlags & ClientFlag.Restricted) == 0) return true;
  const state = ClientState.at(client);
  for (let each = Selector.at(state.permissions); each.length != 0; each = Selector.at(each.end)) {
    if ((each.flags & SelectorFlag.SomeDatabases) != 0 && !hasDatabase(each, state.database))
      continue;
    if (!allowsCommand(each, changetype<CommandRow>(checkedRow))) continue;
    if ((each.flags & SelectorFlag.AllKeys) != 0 || allowsName(each, checkedPermits, key, length))
      return true;
  }
  return false;
}

/**
 * Allows the command if any selector with these `flags` allows it. Otherwise returns the denial of the selector that
 * got furthest through the checks: database, then command, then keys or channels.
 */
function checkSelectors(permissions: usize, row: CommandRow, flags: u32, database: u32): Denial {
  let reason = Denial.Database;
  let farthest = 0;
  let databaseAt = 0;
  for (let each = Selector.at(permissions); each.length != 0; each = Selector.at(each.end)) {
    if ((each.flags & flags) != flags) continue;
    if ((each.flags & SelectorFlag.SomeDatabases) != 0) {
      const at = refusedDatabase(each, row, database);
      databaseAt = max(databaseAt, at);
      if (at >= 0) continue;
    }
    if (reason == Denial.Database) reason = Denial.Command;
    if (!allowsCommand(each, row)) continue;
    const isPubSub = (row.flags & CommandFlag.PubSub) != 0;
    const refused = isPubSub ? refusedChannel(each, row) : refusedKey(each, row);
    if (refused == 0) return Denial.None;
    reason = isPubSub ? Denial.Channel : Denial.Key;
    farthest = max(farthest, refused);
  }
  deniedAt = reason == Denial.Database ? databaseAt : farthest;
  return reason;
}

/**
 * Returns -1 if the selector allows every database that the command uses. Otherwise returns the index of the argument
 * that names the forbidden database, or 0 if the command uses it implicitly.
 */
function refusedDatabase(selector: Selector, row: CommandRow, selected: u32): i32 {
  const use = <i32>load<u8>(keyPermitsPointer + (row.stat << 2), 2);
  if (use == DatabaseUse.None) return -1;
  if (use == DatabaseUse.All) {
    for (let index: u32 = 0; index < countDatabases(); index++) {
      if (!hasDatabase(selector, index)) return 0;
    }
    return -1;
  }
  for (let i: u32 = 1; i < argc; i++) {
    if (use != DatabaseUse.Arguments && !isDestination(row, i)) continue;
    // An invalid database number is ignored here, because the command itself will reject it.
    const index = databaseOfArgument(i);
    if (index >= 0 && !hasDatabase(selector, index)) return i;
  }
  return use == DatabaseUse.Selected && !hasDatabase(selector, selected) ? 0 : -1;
}

function isDestination(row: CommandRow, index: u32): bool {
  if (row.id == Command.Move) return index == 2;
  return row.id == Command.Copy && index > 3 && Arg.is(index - 1, "db");
}

function hasDatabase(selector: Selector, index: u32): bool {
  for (let at = selector.rules; at < selector.end; at = Rule.at(at).end) {
    const rule = Rule.at(at);
    if (<u32>rule.permits != <u32>Permit.Database) continue;
    if (parseInt64(rule.text, <i32>rule.length) && parsedInt64() == <i64>index) return true;
  }
  return false;
}

function allowsCommand(selector: Selector, row: CommandRow): bool {
  if (selector.hasCommand(row.stat) || (row.flags & CommandFlag.NoAuth) != 0) return true;
  if (argc < 2) return false;
  for (let at = selector.rules; at < selector.end; at = Rule.at(at).end) {
    const rule = Rule.at(at);
    if (<u32>rule.permits != <u32>Permit.FirstArgument || <u32>rule.command != row.stat) continue;
    if (rule.length != Arg.length(1)) continue;
    if (sameIgnoringCase(rule.text, Arg.ptr(1), rule.length)) return true;
  }
  return false;
}

/** Returns the index of the first key that the selector does not allow, or 0. */
function refusedKey(selector: Selector, row: CommandRow): i32 {
  let ofFirst = <u32>load<u8>(keyPermitsPointer + (row.stat << 2));
  if (ofFirst == 0 || (selector.flags & SelectorFlag.AllKeys) != 0) return 0;
  const ofOthers = <u32>load<u8>(keyPermitsPointer + (row.stat << 2), 1);
  if (row.id == Command.Set && !setReturnsValue()) ofFirst &= ~Permit.Read;
  else if (row.id == Command.BitField && bitFieldOnlyReads()) ofFirst &= ~Permit.Write;
  Keys.of(row);
  const extra = Keys.extra;
  // The destination of ZUNIONSTORE is before the other keys, that of SORT after them.
  if (extra == 1 && !allows(selector, ofFirst, extra)) return extra;
  for (let i = Keys.first; i > 0 && i <= Keys.last; i += Keys.step) {
    if (!allows(selector, i == row.firstKey ? ofFirst : ofOthers, i)) return i;
  }
  return extra > 1 && !allows(selector, ofOthers, extra) ? extra : 0;
}

function setReturnsValue(): bool {
  for (let i: u32 = 3; i < argc; i++) {
    if (Arg.is(i, "get")) return true;
  }
  return false;
}

function bitFieldOnlyReads(): bool {
  let i: u32 = 2;
  while (i < argc) {
    if (Arg.is(i, "get")) i += 3;
    else if (Arg.is(i, "overflow")) i += 2;
    else break;
  }
  return i == argc;
}

/** Returns the index of the first channel that the selector does not allow, or 0. Anyone may unsubscribe. */
function refusedChannel(selector: Selector, row: CommandRow): i32 {
  if ((selector.flags & SelectorFlag.AllChannels) != 0) return 0;
  switch (row.id) {
    case Command.Publish:
    case Command.SPublish:
      return argc > 1 && !allows(selector, Permit.Channel, 1) ? 1 : 0;
    case Command.Subscribe:
    case Command.SSubscribe:
      for (let i: u32 = 1; i < argc; i++) if (!allows(selector, Permit.Channel, i)) return i;
      return 0;
    case Command.PSubscribe:
      for (let i: u32 = 1; i < argc; i++) if (!hasChannelPattern(selector, i)) return i;
      return 0;
    default:
      return 0;
  }
}

/** Returns whether a pattern with all of these `Permit` bits matches the argument. */
function allows(selector: Selector, needed: u32, index: u32): bool {
  return allowsName(selector, needed, Arg.ptr(index), Arg.length(index));
}

function allowsName(selector: Selector, needed: u32, name: usize, length: u32): bool {
  for (let at = selector.rules; at < selector.end; at = Rule.at(at).end) {
    const rule = Rule.at(at);
    const permits = <u32>rule.permits;
    if ((permits & needed) != needed) continue;
    const matches =
      (permits & Permit.Prefix) != 0
        ? length >= rule.length - 1 && bytesEqual(rule.text, name, rule.length - 1)
        : globMatch(rule.text, rule.length, name, length, false);
    if (matches) return true;
  }
  return false;
}

/**
 * Returns whether a PSUBSCRIBE pattern is literally one of the selector's patterns. Glob matching would be unsafe: the
 * rule `a?` matches the string `a*`, which subscribes to far more channels.
 */
function hasChannelPattern(selector: Selector, index: u32): bool {
  for (let at = selector.rules; at < selector.end; at = Rule.at(at).end) {
    const rule = Rule.at(at);
    if ((<u32>rule.permits & Permit.Channel) == 0 || rule.length != Arg.length(index)) continue;
    if (bytesEqual(rule.text, Arg.ptr(index), rule.length)) return true;
  }
  return false;
}
