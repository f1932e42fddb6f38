/** The command table's entries for commands on JSON documents. */
import { key, keysFrom, range } from "./key-specs.ts";
import { family, helpRow, type RowSource } from "./row.ts";

const since = "8.0.0";
const complexity = "O(N) for a document of N bytes";
/** A path with a filter lets the reply of any write show what the document holds. */
const changes = "RW access update";

function row(
  name: string,
  arity: number,
  flags: string,
  summary: string,
  syntax = "key#0 [path]",
): RowSource {
  const keys = [key(1, flags === "readonly" ? "RO access" : changes)];
  return { name, arity, flags, keys, since, complexity, summary, syntax };
}

export const jsonCommands = family({ group: "json", categories: "json", host: false }, [
  row(
    "json.arrappend",
    -4,
    "write denyoom",
    "Adds values to the end of arrays",
    "key#0 path value...",
  ),
  row(
    "json.arrindex",
    -4,
    "readonly",
    "Finds a value in arrays",
    "key#0 path value [range(start:integer [stop:integer])]",
  ),
  row(
    "json.arrinsert",
    -5,
    "write denyoom",
    "Puts values into arrays, before an index",
    "key#0 path index:integer value...",
  ),
  row("json.arrlen", -2, "readonly", "Counts the elements of arrays"),
  row(
    "json.arrpop",
    -2,
    "write",
    "Takes an element out of arrays, by default the last",
    "key#0 [FORMAT format] [place(path [index:integer])]",
  ),
  row(
    "json.arrtrim",
    5,
    "write",
    "Cuts arrays down to a range",
    "key#0 path start:integer stop:integer",
  ),
  row("json.clear", -2, "write", "Empties arrays and objects, and sets numbers to 0"),
  row("json.del", -2, "write", "Removes values, and the key if its document becomes empty"),
  row("json.forget", -2, "write", "Another name of JSON.DEL"),
  row(
    "json.get",
    -2,
    "readonly",
    "Returns values as JSON text",
    "key#0 [INDENT indent] [NEWLINE newline] [SPACE space] [FORMAT format] [path...]",
  ),
  row(
    "json.merge",
    -4,
    "write denyoom",
    "Applies a merge patch (RFC 7396) to values",
    "key#0 path value",
  ),
  row("json.numincrby", 4, "write", "Adds to numbers", "key#0 path value:double"),
  row("json.nummultby", 4, "write", "Multiplies numbers", "key#0 path value:double"),
  row("json.numpowby", 4, "write", "Raises numbers to a power", "key#0 path value:double"),
  row("json.objkeys", -2, "readonly", "Lists the names in objects"),
  row("json.objlen", -2, "readonly", "Counts the members of objects"),
  row("json.resp", -2, "readonly", "Returns values as nested replies"),
  row(
    "json.set",
    -4,
    "write denyoom",
    "Stores a document, replaces values in it, or adds a member",
    "key#0 path value [condition(NX | XX)]",
  ),
  row(
    "json.strappend",
    -3,
    "write denyoom",
    "Adds text to the end of strings",
    "key#0 [path] value",
  ),
  row("json.strlen", -2, "readonly", "Counts the bytes of strings"),
  row("json.toggle", 3, "write", "Inverts booleans", "key#0 path"),
  row("json.type", -2, "readonly", "Names the types of values"),
  {
    ...row("json.mget", -3, "readonly", "Reads one path in several documents", "key#0... path"),
    keys: [range(1, -2, 1, "RO access")],
  },
  {
    ...row(
      "json.mset",
      -4,
      "write denyoom",
      "Sets several values atomically",
      "triple(key#0 path value)...",
    ),
    keys: [keysFrom(1, changes, 3)],
  },
  {
    name: "json.debug",
    arity: -2,
    since,
    complexity: "Depends on the subcommand",
    summary: "Shows the inside of documents",
    subcommands: [
      {
        ...row("memory", -3, "readonly", "Returns how many bytes values take"),
        keys: [key(2, "RO access")],
      },
      helpRow(since),
    ],
    help: `
MEMORY <key> [<path>]
    Return how many bytes the values at <path> take.`,
  },
]);
