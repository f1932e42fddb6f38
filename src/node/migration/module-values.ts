/**
 * Before a key-by-key migration, checks the slots for values of module types that the target would refuse. Such a value
 * would leave its slot half migrated.
 */
import { type BuiltInModule, builtInModules } from "../../base/redis/built-in-modules.ts";
import { keyHashSlot } from "../../base/redis/hash-slot.ts";
import {
  hasModule,
  moduleQuestion,
  type RefusedSlot,
  scanForValues,
} from "../../resp/capabilities.ts";
import type { Peer } from "./peer.ts";

/**
 * Calls `done` with one of `slots` that the target cannot hold, or with undefined. A node that does not answer shows
 * none.
 */
export function findRefusedSlot(
  { source, target }: { readonly source: Peer; readonly target: Peer },
  { slots, databaseCount }: { readonly slots: ReadonlySet<number>; readonly databaseCount: number },
  done: (refused: RefusedSlot | undefined) => void,
): void {
  const unasked = [...builtInModules];
  const scan = (module: BuiltInModule, database: number, cursor: string): void =>
    source.call(scanForValues(module, cursor), ({ items: [next, keys] }) => {
      const slot = keys?.items.map(({ text }) => keyHashSlot(text)).find((each) => slots.has(each));
      if (slot !== undefined) done({ slot, module });
      else if (next !== undefined && next.text !== "0") scan(module, database, next.text);
      else if (database + 1 < databaseCount)
        source.call(["SELECT", String(database + 1)], () => scan(module, database + 1, "0"));
      else if (database > 0) source.call(["SELECT", "0"], askNext);
      else askNext();
    });
  const askNext = (): void => {
    const module = unasked.shift();
    if (module === undefined) done(undefined);
    else
      target.call(moduleQuestion(module), (reply) => {
        if (hasModule(reply) === false) scan(module, 0, "0");
        else askNext();
      });
  };
  askNext();
}
