/**
 * Defines `Source`, the interface through which an uplink reads a key at the site and stores its checkpoints.
 * `stream.ts` and `series.ts` implement it.
 */

import type { Cause } from "../health/cause.ts";
import type { Reply } from "../resp/reply.ts";
import { meansGone, siteRefusal } from "./refusals.ts";
import type { Checkpoint, Position, Watermark } from "./watermarks.ts";

/** A command and its arguments, as byte strings with one character per byte. */
export type Command = readonly string[];

/** Yields commands for the site, and gets their replies. Commands that are yielded together run as one transaction. */
export type SiteSteps<Result> = Generator<readonly Command[], Result, readonly Reply[]>;

/** The items of one read, in order. */
export interface Page {
  /** The items, encoded as arguments for the centre's script. */
  readonly words: readonly string[];
  readonly count: number;
  /** Where the next read begins. Undefined if nothing is left of the range that was asked for. */
  readonly next: Position | undefined;
  /**
   * The size of the first entry, if it was too large to return. `words` then contains only its ID and the number of its
   * field names and values.
   */
  readonly largeBytes?: number | undefined;
  /** Names and values of a series' labels, if they were asked for. */
  readonly labels: readonly string[];
}

export interface OutboxGroup {
  readonly name: string;
  readonly position: Position;
  /** The address of the group's centre. Undefined if the group has another prefix, or no uplink has claimed it yet. */
  readonly centre: string | undefined;
  readonly isOwn: boolean;
}

/**
 * An observation of a key at the site: its counters, its checkpoints and a page of its items, all read at the same
 * moment.
 */
export interface KeyState {
  /** `added` is the number of items ever added to the key, and `length` is the number that it holds now. */
  readonly added: number;
  readonly length: number;
  readonly first: Position;
  readonly last: Position;
  readonly checkpoints: readonly Checkpoint[];
  /**
   * Whether the checkpoints still describe the key. `setBack` means that the key has, or may get, new items at
   * positions that a checkpoint has already passed. `replaced` means that the checkpoints belong to an earlier key of
   * the same name.
   */
  readonly history: "unbroken" | "setBack" | "replaced";
  /**
   * True if the checkpoints are in a group although this server should use a hash, or the reverse. The next checkpoint
   * write moves them.
   */
  readonly isMisplaced: boolean;
  /** True if the stream has this uplink's outbox consumer group. */
  readonly hasOutbox?: boolean;
  /** The stream's outbox groups, including those of other uplinks. */
  readonly outboxes?: readonly OutboxGroup[];
  /**
   * The number of items after the position `Wanted.through`. It is set only when a range to resend (`hole`) was read.
   */
  readonly ahead?: number | undefined;
  readonly page: Page;
}

/**
 * Specifies which items to read: those in the range `hole` if it is set, and otherwise those after the position
 * `through`.
 */
export interface Wanted extends Pick<Watermark, "through" | "hole"> {
  /** The size of the page. Its first entry may be larger, up to `entryBytes`. */
  readonly bytes: number;
  readonly entryBytes: number;
  readonly withLabels: boolean;
  /**
   * The name of a branch. If it is set, only those parts of `hole` are read in which that branch's checkpoint has
   * recorded out-of-order samples.
   */
  readonly lateSince: string | undefined;
}

export type Reading =
  | { readonly kind: "keyState"; readonly keyState: KeyState }
  /**
   * `gone` means that the key no longer exists. `again` means that it changed during the read and must be read again.
   */
  | { readonly kind: "gone" | "again" }
  | { readonly kind: "refused"; readonly cause: Cause };

export type Entry = Pick<Checkpoint, "branch" | "note">;

export interface CheckpointChange {
  /**
   * `create` adds checkpoints. `extend` updates a single checkpoint, and only if the key still has one for that branch.
   */
  readonly kind: "create" | "extend";
  readonly checkpoints: readonly Entry[];
  readonly obsolete: readonly Entry[];
}

/** Merges the checkpoints that exist only in the uplink's memory with those stored at the site. */
export type CompleteCheckpoints = (
  stored: readonly Checkpoint[],
  added: number,
) => readonly Checkpoint[];

/**
 * Where the site stores a key's checkpoints:
 *
 *   hidden    inside the key, where applications do not see them
 *   hash      in a separate hash for each stream, on Redis and Valkey
 *   denied    in a visible consumer group, because the site's user may not write the hash
 */
export type CheckpointPlace = "hidden" | "hash" | "denied";

export interface Source {
  readonly key: string;
  readonly type: "stream" | "series";
  /** Where the key's checkpoints are stored. Undefined until the key has been read on the current connection. */
  readonly place: CheckpointPlace | undefined;
  textOf(position: Position): string;
  /** Returns a cheap command that replies 0 unless the key has grown beyond `last`. */
  probe?(last: Position): Command;
  read(wanted: Wanted | undefined, complete: CompleteCheckpoints): SiteSteps<Reading>;
  /** Returns the commands that change the key's checkpoints. The first command replies 1 if the change was made. */
  write(change: CheckpointChange): Command[];
  /** Returns the commands that remove all of the uplink's bookkeeping for this key at the site. */
  removeAll(checkpoints: readonly Entry[]): Command[];
  /** Called after reconnecting to the site, because the new connection may lead to a different server. */
  onNewConnection?(): void;
}

/** The approximate number of bytes that RESP framing adds to each argument. */
export const wordOverhead = 7;

export function bytesOf(words: readonly string[]): number {
  return words.reduce((sum, word) => sum + word.length + wordOverhead, 0);
}

/**
 * Classifies an error from reading a key: either the key no longer exists with this type, or the site refused the read.
 */
export function failureOf(key: string, { text }: Reply): Reading {
  return meansGone(text) ? { kind: "gone" } : { kind: "refused", cause: siteRefusal(key, text) };
}
