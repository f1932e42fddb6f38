/**
 * Packs an ACL user into a single string, which takes a fifth of the memory of its maps and sets. On a server with many
 * users, most of them are rarely needed.
 */
import type { Selector } from "./selector.ts";
import type { User } from "./user.ts";

export type PackedUser = string;

type PackedSelector = [
  allCommands: boolean,
  commands: [string, boolean][],
  keys: [string, number][] | "all",
  channels: string[] | "all",
  databases: readonly number[] | 0,
];

type Fields = [
  /** A digit, so that a user at the limit of its size can still be disabled. */
  isEnabled: number,
  passwords: string[] | "nopass",
  payloadFlag: NonNullable<User["payloadFlag"]> | null,
  selectors: PackedSelector[],
];

export function packUser({ isEnabled, passwords, payloadFlag, selectors }: User): PackedUser {
  const fields: Fields = [
    Number(isEnabled),
    passwords === "nopass" ? passwords : [...passwords],
    payloadFlag ?? null,
    selectors.map(({ allCommands, commands, keys, channels, databases }) => [
      allCommands,
      [...commands],
      keys === "all" ? keys : [...keys],
      channels === "all" ? channels : [...channels],
      databases ?? 0,
    ]),
  ];
  return JSON.stringify(fields);
}

export function unpackUser(packed: PackedUser): User {
  const [isEnabled, passwords, payloadFlag, selectors] = JSON.parse(packed) as Fields;
  return {
    isEnabled: isEnabled === 1,
    passwords: passwords === "nopass" ? passwords : new Set(passwords),
    ...(payloadFlag === null ? {} : { payloadFlag }),
    selectors: selectors.map(unpackSelector) as User["selectors"],
  };
}

function unpackSelector([
  allCommands,
  commands,
  keys,
  channels,
  databases,
]: PackedSelector): Selector {
  return {
    allCommands,
    commands: new Map(commands),
    keys: keys === "all" ? keys : new Map(keys),
    channels: channels === "all" ? channels : new Set(channels),
    ...(databases === 0 ? {} : { databases }),
  };
}
