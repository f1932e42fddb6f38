/** The arguments of REPLCONF, and its replies. */
import { describe, expect, test } from "bun:test";
import { Transcript } from "../../support/replication/transcript.ts";

describe("REPLCONF", () => {
  const cases: readonly (readonly [string[], string])[] = [
    [["listening-port", "6380"], "+OK"],
    [["capa", "eof", "capa", "psync2", "capa", "whatever"], "+OK"],
    [["rdb-only", "1"], "+OK"],
    [["rdb-filter-only", ""], "+OK"],
    [["rdb-filter-only", "functions"], "+OK"],
    [[], "+OK"],
    [["capa"], "-ERR syntax error"],
    [["foo", "bar"], "-ERR Unrecognized REPLCONF option: foo"],
    [["listening-port", "x"], "-ERR value is not an integer or out of range"],
    [["rdb-only", "4"], "-ERR value is out of range, value must between 0 and 1"],
    [["rdb-filter-only", "functions x"], "-ERR Unsupported rdb-filter-only option: x"],
    [
      ["ip-address", "x".repeat(300)],
      "-ERR REPLCONF ip-address provided by replica instance is too long: 300 bytes",
    ],
  ];
  for (const [args, reply] of cases) {
    test(`${args.join(" ").slice(0, 40)} -> ${reply.slice(0, 50)}`, () => {
      expect(new Transcript().replconf(3, ...args)).toEqual([`send 3 ${reply}\\r\\n`]);
    });
  }

  test("ACK and GETACK from a client that is not a replica get no reply", () => {
    expect(new Transcript().replconf(3, "ACK", "5")).toEqual([]);
    expect(new Transcript().replconf(3, "GETACK", "*")).toEqual([]);
  });
});
