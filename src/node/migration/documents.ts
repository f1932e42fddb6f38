/** Looks for JSON documents before keys move one by one. A document that the target refuses would leave its slot open. */
import { keyHashSlot } from "../../base/hash-slot.ts";
import { hasJson, jsonQuestion, scanForDocuments } from "../../resp/capabilities.ts";
import type { Peer } from "./peer.ts";

/** Calls `done` with one of `slots` that the target cannot hold, or with undefined. A node that does not answer shows none. */
export function findRefusedSlot(
  { source, target }: { readonly source: Peer; readonly target: Peer },
  { slots, databaseCount }: { readonly slots: ReadonlySet<number>; readonly databaseCount: number },
  done: (slot: number | undefined) => void,
): void {
  const scan = (database: number, cursor: string): void =>
    source.call(scanForDocuments(cursor), ({ items: [next, keys] }) => {
      const slot = keys?.items.map(({ text }) => keyHashSlot(text)).find((each) => slots.has(each));
      if (slot !== undefined) done(slot);
      else if (next !== undefined && next.text !== "0") scan(database, next.text);
      else if (database + 1 >= databaseCount) done(undefined);
      else source.call(["SELECT", String(database + 1)], () => scan(database + 1, "0"));
    });
  target.call(jsonQuestion, (reply) => {
    if (hasJson(reply) === false) scan(0, "0");
    else done(undefined);
  });
}
