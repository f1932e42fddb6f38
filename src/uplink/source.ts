/** What an uplink needs of a key at the site. `stream.ts` and `series.ts` provide it for their types. */
import type { Reply } from "../resp/reply.ts";
import type { Mark, Position, Stamp } from "./marks.ts";

/** Strings have one character for each byte. */
export type Command = readonly string[];

/** Yields commands for the site, and gets their replies. Commands that are yielded together run as one transaction. */
export type SiteSteps<Result> = Generator<readonly Command[], Result, readonly Reply[]>;

/** The items of one read, in order. */
export interface Page {
  /** The items as the arguments that the centre's script takes. */
  readonly words: readonly string[];
  readonly count: number;
  /** Where the next read begins. Undefined if nothing is left of the range that was asked for. */
  readonly next: Position | undefined;
  /** Set if the first entry was left out because of its size. `words` then has only its ID and its number of words. */
  readonly largeBytes?: number | undefined;
  /** Names and values of a series' labels, if they were asked for. */
  readonly labels: readonly string[];
}

/** The key at one moment. */
export interface Look {
  /** How many items it was ever given, and how many it has. */
  readonly added: number;
  readonly length: number;
  readonly first: Position;
  readonly last: Position;
  readonly stamps: readonly Stamp[];
  /**
   * `setBack`: the key has, or may get, new items at positions that a stamp has passed.
   * `replaced`: the stamps describe an earlier key of this name.
   */
  readonly history: "unbroken" | "setBack" | "replaced";
  /** The stamps are stored in a form that does not suit this server. Any write of stamps moves them. */
  readonly isMisplaced: boolean;
  /** The stream has the consumer group of this uplink's outbox. */
  readonly hasOutbox?: boolean;
  /** Only if a hole was read: how many items follow `through`. */
  readonly ahead?: number | undefined;
  readonly page: Page;
}

/** The items in the hole, or without one, those after `through`. */
export interface Wanted extends Pick<Mark, "through" | "hole"> {
  /** The size of the page. Its first entry may be larger, up to `entryBytes`. */
  readonly bytes: number;
  readonly entryBytes: number;
  readonly withLabels: boolean;
  /** Of the hole, only the times that this branch's stamp has recorded as late are needed. */
  readonly lateSince: string | undefined;
}

export type Reading =
  | { readonly kind: "look"; readonly look: Look }
  /** `again`: the key has changed in the middle of the reading. */
  | { readonly kind: "gone" | "again" }
  | { readonly kind: "refused"; readonly reason: string };

export type Entry = Pick<Stamp, "branch" | "note">;

export interface StampChange {
  /** `extend` writes one stamp, and only if the key still has a stamp of that branch. */
  readonly kind: "create" | "extend";
  readonly stamps: readonly Entry[];
  readonly obsolete: readonly Entry[];
}

/** Adds the stamps that exist only in the uplink's memory to those that the site has stored. */
export type CompleteStamps = (stored: readonly Stamp[], added: number) => readonly Stamp[];

/**
 * Where the site keeps a key's stamps:
 *
 *   hidden    inside the key, where applications do not see them
 *   hash      in a hash beside a stream, on Redis and Valkey
 *   group     in a visible consumer group, on Atoll 0.3.0
 *   denied    in a visible consumer group, because the site's user may not write the hash
 */
export type StampPlace = "hidden" | "hash" | "group" | "denied";

export interface Source {
  readonly key: string;
  readonly type: "stream" | "series";
  /** Undefined until the key was read on the present connection. */
  readonly place: StampPlace | undefined;
  textOf(position: Position): string;
  /** Returns a cheap command that replies 0 unless the key has grown beyond `last`. */
  probe?(last: Position): Command;
  read(wanted: Wanted | undefined, complete: CompleteStamps): SiteSteps<Reading>;
  /** The first reply is 1 if the change was made. */
  write(change: StampChange): Command[];
  /** Removes all that the uplink keeps for this key at the site. */
  removeAll(stamps: readonly Entry[]): Command[];
  /** The next commands may reach another server. */
  onNewConnection?(): void;
}

/** What RESP adds to an argument, about. */
export const wordOverhead = 7;

export function bytesOf(words: readonly string[]): number {
  return words.reduce((sum, word) => sum + word.length + wordOverhead, 0);
}

/** Returns what the error of a reading means. */
export function failureOf({ text }: Reply): Reading {
  const isGone = /WRONGTYPE|no such key|key does not exist|not a TSDB key/.test(text);
  return isGone ? { kind: "gone" } : { kind: "refused", reason: text };
}
