/** Reads valid and damaged texts of nodes.conf. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { latin1 } from "../../../../src/base/bytes/bytes.ts";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import type { ClusterConfig } from "../../../../src/cluster/file/nodes-conf.ts";
import { parseClusterConfig } from "../../../../src/cluster/file/nodes-conf-read.ts";
import {
  emptySlots,
  slotRanges,
  slotRangesText,
} from "../../../../src/cluster/slots/slot-bitmap.ts";
import { config, me, other, text, third } from "../../../support/cluster/nodes-conf.ts";
import { forAll, listOf, weighted } from "../../../support/run/property.ts";

/** The file as redis-server 7.0.15 writes it. */
const file = [
  `${me} 127.0.0.1:7000@17000,reef.example myself,master - 0 0 3 connected 0-99 101 [5->-${other}] [7-<-${third}]`,
  `${other} 127.0.0.1:7001@17001 slave ${me} 0 1700000000000 3 connected`,
  `${third} :0@0 master,fail,noaddr - 1700000000001 1700000000002 2 disconnected 200-16383`,
  "vars currentEpoch 6 lastVoteEpoch 5",
  "",
].join("\n");

function damage(text: string): string {
  const parsed = parseClusterConfig(latin1(text));
  return "reason" in parsed ? `${parsed.line}: ${parsed.reason}` : "loaded";
}

describe("reading", () => {
  test("parses every part of a file", () => {
    const { nodes, currentEpoch, lastVoteEpoch } = config(file);
    expect({ currentEpoch, lastVoteEpoch }).toEqual({ currentEpoch: 6, lastVoteEpoch: 5 });
    expect(nodes.map(({ id }) => id)).toEqual([me, other, third]);
    const [first, replica, lost] = nodes;
    expect(first).toMatchObject({ ip: "127.0.0.1", port: 7000, busPort: 17_000, primaryId: "" });
    expect(first).toMatchObject({ hostname: "reef.example", configEpoch: 3, connected: true });
    expect(first?.flags).toBe(NodeFlag.myself | NodeFlag.primary);
    expect(slotRanges(first?.slots ?? emptySlots())).toEqual([
      [0, 99],
      [101, 101],
    ]);
    expect(first?.migrating).toEqual([{ slot: 5, nodeId: other }]);
    expect(first?.importing).toEqual([{ slot: 7, nodeId: third }]);
    expect(replica).toMatchObject({ flags: NodeFlag.replica, primaryId: me, hostname: "" });
    expect(replica).toMatchObject({ pingSentMs: 0, pongReceivedMs: 1_700_000_000_000 });
    expect(lost).toMatchObject({ ip: "", port: 0, busPort: 0, connected: false });
    expect(lost?.flags).toBe(NodeFlag.primary | NodeFlag.fail | NodeFlag.noAddress);
    expect(text(config(file))).toBe(file);
  });

  test("parses IPv6, old address formats, names in any case, blank lines and fields of later versions", () => {
    const loose = [
      `${me} 2001:db8::1:7000@17000 MYSELF,Master - 0 0 1 connected\r`,
      "",
      `${other} 10.0.0.2:7001 slave,nofailover ${me}  0 0 1 disconnected`,
      `${third} ::1:7002@17002,,tls-port=0,shard-id=${me} noflags - 0 0 0 disconnected`,
      "VARS lastVoteEpoch 1 unknown x currentepoch 2",
      "",
      "",
      "",
    ].join("\n");
    const { nodes, currentEpoch, lastVoteEpoch } = config(loose);
    expect({ currentEpoch, lastVoteEpoch }).toEqual({ currentEpoch: 2, lastVoteEpoch: 1 });
    expect(nodes[0]).toMatchObject({ ip: "2001:db8::1", port: 7000, busPort: 17_000 });
    expect(nodes[1]).toMatchObject({ ip: "10.0.0.2", port: 7001, busPort: 17_001 });
    expect(nodes[2]).toMatchObject({ ip: "::1", port: 7002, hostname: "", flags: 0 });
  });

  test("the current epoch is at least that of each primary", () => {
    const low = file.replace("currentEpoch 6", "currentEpoch 1");
    expect(config(low).currentEpoch).toBe(3);
  });

  const loads: [
    what: string,
    change: (lines: string[]) => void,
    expected: (loaded: ClusterConfig) => boolean,
  ][] = [
    ["no end of the last line", (lines) => lines.pop(), ({ lastVoteEpoch }) => lastVoteEpoch === 5],
    ["no vars line", (lines) => lines.splice(3, 1), ({ currentEpoch }) => currentEpoch === 3],
    [
      "vars twice",
      (lines) => lines.unshift("vars currentEpoch 9 lastVoteEpoch 8"),
      ({ currentEpoch, lastVoteEpoch }) => currentEpoch === 6 && lastVoteEpoch === 5,
    ],
    ["vars of letters", replace(3, " 5", " five"), ({ lastVoteEpoch }) => lastVoteEpoch === 0],
    [
      "a node twice: the later line adds",
      (lines) => lines.splice(3, 0, `${other} 10.0.0.9:7009@17009 slave ${me} 0 0 3 connected`),
      ({ nodes }) => nodes.length === 3 && nodes[1]?.ip === "10.0.0.9",
    ],
    ["quotes", replace(0, me, `"${me}"`), ({ nodes }) => nodes[0]?.id === me],
    ["a port of letters", replace(1, "7001@", "x@"), ({ nodes }) => nodes[1]?.port === 0],
    [
      "a port too high",
      replace(1, ":7001@17001", ":60000"),
      ({ nodes }) => nodes[1]?.flags === (NodeFlag.replica | NodeFlag.noAddress),
    ],
    ["a host name with odd characters", replace(0, "reef.", "re_ef."), hasHostname("")],
    [
      "noflags among others",
      replace(1, "slave", "noflags,slave"),
      ({ nodes }) => nodes[1]?.flags === NodeFlag.replica,
    ],
    [
      "two roles",
      replace(1, "slave", "master,slave"),
      ({ nodes }) => nodes[1]?.flags === NodeFlag.replica,
    ],
    [
      "a primary that begins with a dash",
      replace(1, me, "-x"),
      ({ nodes }) => nodes[1]?.primaryId === "",
    ],
    [
      "times of letters",
      replace(1, "1700000000000", "x"),
      ({ nodes }) => nodes[1]?.pongReceivedMs === 0,
    ],
    [
      "any link state",
      replace(1, "connected", "maybe"),
      ({ nodes }) => nodes[1]?.connected === false,
    ],
    ["a range reversed", replace(0, "0-99", "99-0"), slotsOfFirst("101")],
    ["a range without end", replace(0, "0-99", "7-"), slotsOfFirst("101")],
    [
      "text behind a slot",
      replace(0, " 101 ", " 101x 103-104y "),
      slotsOfFirst("0-99 101 103-104"),
    ],
    ["a slot twice", replace(0, " 101 ", " 50-101 "), slotsOfFirst("0-101")],
    [
      "a slot of two: the first has it",
      replace(2, "200-", "101-"),
      ({ nodes }) => slotRangesText(nodes[2]?.slots ?? emptySlots()) === "102-16383",
    ],
    [
      "a move in another node's line",
      replace(2, "200-16383", `[9->-${other}]`),
      ({ nodes }) => nodes[0]?.migrating.length === 2,
    ],
    [
      "a line cut off in its slots",
      (lines) => lines.splice(2, 3, (lines[2] ?? "").slice(0, -6)),
      () => true,
    ],
    ["NULs at the end", (lines) => lines.push("\0\0\0"), ({ currentEpoch }) => currentEpoch === 6],
  ];
  for (const [what, change, expected] of loads) {
    test(`read as by Redis: ${what}`, () => {
      const lines = file.split("\n");
      change(lines);
      expect(expected(config(lines.join("\n")))).toBe(true);
    });
  }

  const refusals: [what: string, change: (lines: string[]) => void, answer: string][] = [
    ["an empty file", (lines) => lines.splice(0, 5, ""), "1: no node is marked myself"],
    ["no myself", (lines) => lines.splice(0, 1), "4: no node is marked myself"],
    ["two of myself", replace(1, "slave", "myself,slave"), "2: a second line is marked myself"],
    ["seven fields", replace(1, " 3 connected", " 3"), "2: 7 fields instead of at least 8"],
    ["an id too short", replace(0, "1".repeat(40), "1".repeat(39)), "1: a malformed node id"],
    ["an id of capitals", replace(0, "1".repeat(40), "A".repeat(40)), "1: a malformed node id"],
    ["no port", replace(1, ":7001@17001", ""), "2: an address without a port"],
    ["an unknown flag", replace(1, "slave", "salve"), "2: an unknown node flag"],
    ["an empty flag", replace(0, "myself,", "myself,,"), "1: an unknown node flag"],
    ["a primary's id cut", replace(1, me, me.slice(1)), "2: a malformed id of the primary"],
    [
      "an epoch too high",
      replace(2, " 2 dis", ` ${2 ** 53} dis`),
      "3: a config epoch beyond 2^53 - 1",
    ],
    ["a slot too high", replace(0, " 101 ", " 16384 "), "1: an invalid slot"],
    ["a move cut", replace(0, `${third}]`, third), "1: a malformed migrating or importing slot"],
    ["a move too high", replace(0, "[5->", "[16384->"), "1: an invalid slot"],
    ["a variable alone", replace(3, " 5", ""), "4: a variable without a value"],
    ["a vote too high", replace(3, " 5", " -1"), "4: a lastVoteEpoch beyond 2^53 - 1"],
    ["an open quote", replace(3, " 5", ' "5'), "4: an open quote"],
  ];
  for (const [what, change, answer] of refusals) {
    test(`refused: ${what}`, () => {
      const lines = file.split("\n");
      change(lines);
      expect(damage(lines.join("\n"))).toBe(answer);
    });
  }

  test("reads -0 as 0", () => {
    expect(config(file.replace(":7000@", ":-0@")).nodes[0]?.port).toBe(0);
  });

  test("mutated files never throw, and those that load are written back unchanged", async () => {
    const alphabet = "0123456789abcdef :@,-[]<>\n\t\r\0\"'\\myselfvarsMASTER\u00ff";
    const copied = fc
      .tuple(fc.nat(file.length), fc.nat(59))
      .map(([at, length]) => file.slice(at, at + length));
    const edit = fc.tuple(
      fc.nat(),
      weighted([2, fc.constant(1)], [1, fc.nat(3)], [1, fc.nat(199)]),
      weighted([2, copied], [4, fc.constantFrom(...alphabet)], [1, fc.constant("")]),
    );
    const mutants = listOf(edit, 4, 1).map((edits) =>
      edits.reduce((mutant, [place, gone, added]) => {
        const at = place % (mutant.length + 1);
        return mutant.slice(0, at) + added + mutant.slice(at + gone);
      }, file),
    );
    await forAll(20_000, mutants, (mutant) => {
      const parsed = parseClusterConfig(latin1(mutant));
      if ("reason" in parsed) return;
      if (parsed.config.nodes.some(({ flags }) => flags & NodeFlag.handshake)) return;
      expect(config(text(parsed.config))).toEqual(parsed.config);
    });
  });
});

function slotsOfFirst(text: string): (loaded: ClusterConfig) => boolean {
  return ({ nodes }) => slotRangesText(nodes[0]?.slots ?? emptySlots()) === text;
}

function hasHostname(name: string): (loaded: ClusterConfig) => boolean {
  return ({ nodes }) => nodes[0]?.hostname === name;
}

/** Returns a function that replaces the first `from` of a line. */
function replace(line: number, from: string, to: string): (lines: string[]) => void {
  return (lines) => {
    const before = lines[line] ?? "";
    if (!before.includes(from)) throw new Error(`line ${line} has no ${from}`);
    lines[line] = before.replace(from, to);
  };
}
