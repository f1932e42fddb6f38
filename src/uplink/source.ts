/** What an uplink needs of a key at the site. `stream.ts` and `series.ts` provide it for their types. */
import type { Reply } from "../resp/reply.ts";
import type { Mark, Position, Stamp } from "./marks.ts";

/** Strings have one character for each byte. */
export type Command = readonly string[];

/** The key at one moment. */
export interface Look {
  /** How many items it was ever given, and how many it has. */
  readonly added: number;
  readonly length: number;
  readonly last: Position;
  readonly stamps: readonly Stamp[];
  /** It has, or may get, new items at positions that a stamp has passed, and no stamp notes them. */
  readonly isSetBack: boolean;
  /** Only with a hole: the position of the key's first item, and how many items follow `through`. */
  readonly around?: { readonly first: Position; readonly ahead: number } | undefined;
  /** Those that were asked for, in order. Each begins with its position. */
  readonly items: readonly Reply[];
  /** Names and values, if they were asked for. */
  readonly labels: readonly string[];
}

/** The items in the hole, or without one, those after `through`. */
export interface Wanted extends Pick<Mark, "through" | "hole"> {
  readonly count: number;
  readonly withLabels: boolean;
}

export type Reading =
  | { readonly kind: "look"; readonly look: Look }
  | { readonly kind: "gone" }
  | { readonly kind: "refused"; readonly reason: string };

export type Entry = Pick<Stamp, "branch" | "note">;

export interface Source {
  readonly key: string;
  readonly type: "stream" | "series";
  textOf(position: Position): string;
  /** Returns a cheap command whose reply is an empty list unless the key has grown beyond `last`. */
  probe?(last: Position): Command;
  /** The commands run as one transaction. `parse` gets their replies. */
  read(wanted: Wanted | undefined): Command[];
  parse(replies: readonly Reply[], wanted: Wanted | undefined): Reading;
  /** Creates a stamp, and deletes others. The first reply is 1. */
  open(stamp: Entry, surplus: readonly Entry[]): Command[];
  /** Gives a stamp another note. The reply is 1, unless the key has lost its stamps. */
  extend(stamp: Entry, note: string): Command;
  /** Returns an item as the arguments that the centre's script takes. */
  wordsOf(item: Reply): string[];
}

/** Returns what the error of a reading means. */
export function failureOf({ text }: Reply): Reading {
  const isGone = /WRONGTYPE|no such key|key does not exist|not a TSDB key/.test(text);
  return isGone ? { kind: "gone" } : { kind: "refused", reason: text };
}
