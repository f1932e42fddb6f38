/** The command table's entries for commands on Bloom filters. */
import { key } from "./key-specs.ts";
import { family, type RowSource } from "./row.ts";

const forEachItem = "O(K) for each item, with K hash functions in all layers";
const forBytes = "O(N) for N bytes";
const forLayers = "O(N) for N layers";

function row(
  name: string,
  arity: number,
  flags: string,
  complexity: string,
  summary: string,
  syntax: string,
): RowSource {
  const change = name === "bf.loadchunk" ? "RW update" : "RW insert";
  const keys = [key(1, flags.startsWith("readonly") ? "RO access" : change)];
  return { name, arity, flags, keys, since: "8.0.0", complexity, summary, syntax };
}

const writes = "write denyoom";

export const bloomCommands = family({ group: "bf", categories: "bloom", host: false }, [
  row(
    "bf.add",
    3,
    writes,
    forEachItem,
    "Adds an item to a filter, which is created if missing",
    "key#0 item",
  ),
  row(
    "bf.card",
    2,
    "readonly fast",
    "O(1)",
    "Estimates how many distinct items were added",
    "key#0",
  ),
  row("bf.debug", 2, "readonly", forLayers, "Describes the layers of a filter", "key#0"),
  row(
    "bf.exists",
    3,
    "readonly",
    forEachItem,
    "Checks whether a filter may contain an item",
    "key#0 item",
  ),
  row(
    "bf.info",
    -2,
    "readonly fast",
    forLayers,
    "Returns the capacity, the size and the counts of a filter",
    "key#0 [field(CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION)]",
  ),
  row(
    "bf.insert",
    -4,
    writes,
    forEachItem,
    "Adds items, with options for a new filter",
    "key#0 [CAPACITY capacity:integer] [ERROR error:double] [EXPANSION expansion:integer] [NOCREATE] " +
      "[NONSCALING] ITEMS item...",
  ),
  row(
    "bf.loadchunk",
    4,
    writes,
    forBytes,
    "Restores a part of a filter from BF.SCANDUMP",
    "key#0 iterator:integer data",
  ),
  row(
    "bf.madd",
    -3,
    writes,
    forEachItem,
    "Adds items to a filter, which is created if missing",
    "key#0 item...",
  ),
  row(
    "bf.mexists",
    -3,
    "readonly",
    forEachItem,
    "Checks which items a filter may contain",
    "key#0 item...",
  ),
  row(
    "bf.reserve",
    -4,
    `${writes} fast`,
    forBytes,
    "Creates an empty filter",
    "key#0 error_rate:double capacity:integer [EXPANSION expansion:integer] [NONSCALING]",
  ),
  row(
    "bf.scandump",
    3,
    "readonly",
    forBytes,
    "Exports a filter in chunks, for BF.LOADCHUNK",
    "key#0 iterator:integer",
  ),
]);
