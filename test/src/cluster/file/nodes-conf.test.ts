/** Tests reading and writing nodes.conf, and that redis-server and Atoll can load each other's files. */
import { describe, expect, test } from "bun:test";
import fc from "fast-check";
import { latin1, latin1Text } from "../../../../src/base/bytes.ts";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import {
  type NodeRecord,
  nodeFlagsText,
  nodeLine,
} from "../../../../src/cluster/file/node-line.ts";
import {
  type ClusterConfig,
  serializeClusterConfig,
} from "../../../../src/cluster/file/nodes-conf.ts";
import { parseClusterConfig } from "../../../../src/cluster/file/nodes-conf-read.ts";
import {
  addSlot,
  countSlots,
  emptySlots,
  hasSlot,
  removeSlot,
  slotRanges,
  slotRangesText,
} from "../../../../src/cluster/slots/slot-bitmap.ts";
import { describeWithTools } from "../../../support/oracle.ts";
import { between, forAll, listOf, stepsOf, weighted } from "../../../support/property.ts";
import { spawnServer, startServer } from "../../../support/server.ts";

const me = "1111111111111111111111111111111111111111";
const other = "2222222222222222222222222222222222222222";
const third = "3333333333333333333333333333333333333333";

/** The file as redis-server 7.0.15 writes it. */
const file = [
  `${me} 127.0.0.1:7000@17000,reef.example myself,master - 0 0 3 connected 0-99 101 [5->-${other}] [7-<-${third}]`,
  `${other} 127.0.0.1:7001@17001 slave ${me} 0 1700000000000 3 connected`,
  `${third} :0@0 master,fail,noaddr - 1700000000001 1700000000002 2 disconnected 200-16383`,
  "vars currentEpoch 6 lastVoteEpoch 5",
  "",
].join("\n");

function config(text: string): ClusterConfig {
  const parsed = parseClusterConfig(latin1(text));
  if ("reason" in parsed) throw new Error(`line ${parsed.line}: ${parsed.reason}`);
  return parsed.config;
}

function damage(text: string): string {
  const parsed = parseClusterConfig(latin1(text));
  return "reason" in parsed ? `${parsed.line}: ${parsed.reason}` : "loaded";
}

function text(value: ClusterConfig): string {
  return latin1Text(serializeClusterConfig(value));
}

function record(values: Partial<NodeRecord> = {}): NodeRecord {
  return {
    id: me,
    ip: "127.0.0.1",
    port: 7000,
    busPort: 17_000,
    hostname: "",
    flags: NodeFlag.myself | NodeFlag.primary,
    primaryId: "",
    pingSentMs: 0,
    pongReceivedMs: 0,
    configEpoch: 0,
    connected: true,
    slots: emptySlots(),
    migrating: [],
    importing: [],
    ...values,
  };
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
    ["a move cut", replace(0, `${third}]`, third), "1: a malformed moving slot"],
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

  test("20 000 mutated files never throw, and those that load are written back unchanged", () => {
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
    forAll(20_000, mutants, (mutant) => {
      const parsed = parseClusterConfig(latin1(mutant));
      if ("reason" in parsed) return;
      if (parsed.config.nodes.some(({ flags }) => flags & NodeFlag.handshake)) return;
      expect(config(text(parsed.config))).toEqual(parsed.config);
    });
  });
});

describe("writing", () => {
  test("omits nodes in handshake", () => {
    const nodes = [record(), record({ id: other, flags: NodeFlag.handshake })];
    expect(text({ nodes, currentEpoch: 0, lastVoteEpoch: 0 })).toBe(
      `${me} 127.0.0.1:7000@17000 myself,master - 0 0 0 connected\n` +
        "vars currentEpoch 0 lastVoteEpoch 0\n",
    );
  });

  test("writes flags in Redis's order", () => {
    expect(nodeFlagsText(0)).toBe("noflags");
    expect(nodeFlagsText(NodeFlag.meet | NodeFlag.migrateTo)).toBe("noflags");
    expect(nodeFlagsText(1023)).toBe("myself,master,slave,fail?,fail,handshake,noaddr,nofailover");
  });

  test("writes migrations by slot; one in both directions is migrating", () => {
    const migrating = [
      { slot: 900, nodeId: other },
      { slot: 7, nodeId: other },
    ];
    const importing = [
      { slot: 8, nodeId: third },
      { slot: 7, nodeId: third },
    ];
    expect(nodeLine(record({ migrating, importing }))).toBe(
      `${me} 127.0.0.1:7000@17000 myself,master - 0 0 0 connected ` +
        `[7->-${other}] [8-<-${third}] [900->-${other}]`,
    );
  });
});

test("slot bitmaps match a Set", () => {
  const lengths = fc.oneof(fc.constant(1), between(1, 20), between(1, 2000));
  forAll(20, stepsOf(fc.tuple(fc.nat(16_383), lengths, fc.nat(4)), 200), (ranges) => {
    const slots = emptySlots();
    const model = new Set<number>();
    for (const [first, length, action] of ranges) {
      for (let slot = first; slot < Math.min(16_384, first + length); slot++) {
        (action < 3 ? addSlot : removeSlot)(slots, slot);
        model[action < 3 ? "add" : "delete"](slot);
      }
    }
    expect(countSlots(slots)).toBe(model.size);
    const listed = slotRanges(slots).flatMap(([first, last]) =>
      Array.from({ length: last - first + 1 }, (_, i) => first + i),
    );
    expect(listed).toEqual([...model].sort((left, right) => left - right));
    expect(hasSlot(slots, 16_383)).toBe(model.has(16_383));
  });
  expect(slotRangesText(emptySlots())).toBe("");
  expect(slotRangesText(emptySlots().fill(255))).toBe("0-16383");
});

describeWithTools(["redis-server"], "our files in redis-server", () => {
  test("are loaded and shown by CLUSTER NODES", async () => {
    const slots = emptySlots();
    for (let slot = 0; slot < 16_384; slot += slot < 50 ? 2 : 1) {
      if (slot !== 300) addSlot(slots, slot);
    }
    const migrating = [{ slot: 2, nodeId: third }];
    const importing = [{ slot: 3, nodeId: third }];
    const myself = record({ configEpoch: 4, slots, migrating, importing, hostname: "" });
    const nodes = [
      myself,
      record({ id: other, port: 1, busPort: 2, flags: NodeFlag.replica, primaryId: me }),
      record({ id: third, ip: "::1", port: 3, busPort: 4, flags: NodeFlag.primary }),
    ];
    nodes[1] = { ...record(nodes[1]), configEpoch: 4, connected: false, hostname: "b.example" };
    nodes[2] = { ...record(nodes[2]), configEpoch: 9, connected: false };
    const epochs = { currentEpoch: 12, lastVoteEpoch: 11 };
    const own = {
      heldData: "foreign",
      copiedSlots: [
        [300, 300],
        [302, 310],
      ],
    } as const;
    const saved = serializeClusterConfig({ nodes, ...epochs, ...own });
    expect(parseClusterConfig(saved)).toMatchObject({ config: { ...epochs, ...own } });
    const first = await spawnServer({ real: true, cluster: true });
    await first.signal("SIGKILL");
    await Bun.write(`${first.directory}/nodes.conf`, saved);
    const { directory } = first;
    const server = await startServer({ real: true, cluster: true, directory });
    const client = await server.connect();
    const view = String(await client.must("CLUSTER", "NODES"))
      .trim()
      .split("\n");
    expect(String(await client.must("CLUSTER", "INFO"))).toContain("current_epoch:12\r\n");
    for (const node of nodes) {
      // Our own port is the server's, and ping times are reset.
      const place = { port: server.port, busPort: server.port + 10_000 };
      const expected = nodeLine(node === myself ? { ...node, ...place, ip: "127.0.0.1" } : node);
      const line = view.find((candidate) => candidate.startsWith(node.id)) ?? "";
      const timeless = (whole: string): string =>
        whole.replace(/ \d+ \d+ (?=\d+ (?:dis)?conn)/, " ");
      expect(timeless(line)).toBe(timeless(expected));
    }
    await client.must("CLUSTER", "SAVECONFIG");
    client.close();
    await server.stop();
    const back = parseClusterConfig(await Bun.file(`${directory}/nodes.conf`).bytes());
    if ("reason" in back) throw new Error(back.reason);
    expect(back.config).toMatchObject({ currentEpoch: 12, lastVoteEpoch: 11 });
    expect(back.config.nodes.length).toBe(3);
    await first.stop();
  }, 15_000);

  test("a file that was edited by hand gives the same cluster in both", async () => {
    const edited = [
      "",
      `${third}  :0@0 noflags,master,noaddr - x 0 2z maybe 0-9 300-250 20x`,
      `  "${me}" 127.0.0.1:1 Myself,MASTER - 0 0 1 connected 5-15 [5->-${other}] 30-`,
      `${other} 10.255.255.1:7001@17001,b.example slave ${me} 0 0 9 connected`,
      `${third} :0@0 master - 0 0 3 disconnected 12-40 [6-<-${other}]`,
      "VARS unknown x currentEpoch 7x",
      "vars lastVoteEpoch 4",
    ].join("\n");
    const views: string[] = [];
    for (const real of [true, false]) {
      const first = await spawnServer({ real, cluster: true });
      await first.signal("SIGKILL");
      await Bun.write(`${first.directory}/nodes.conf`, edited);
      const { directory } = first;
      const server = await startServer({ real, cluster: true, directory });
      const client = await server.connect();
      const nodes = String(await client.must("CLUSTER", "NODES"))
        .trim()
        .split("\n");
      const info = String(await client.must("CLUSTER", "INFO"));
      client.close();
      // Ports, times and links differ between the servers.
      const lines = nodes.map((line) =>
        line
          .replace(/^(\S+) \S+ (.*myself)/, "$1 $2")
          .replace(/ \d+ \d+ (?=\d+ (?:dis)?conn)/, " ")
          .replace(/(dis)?connected/, ""),
      );
      views.push([...lines.sort(), /current_epoch:\d+/.exec(info)?.[0]].join("\n"));
      await server.stop();
      await first.stop();
    }
    expect(views[1]).toBe(views[0] ?? "");
    expect(views[0]).toContain("current_epoch:7");
  }, 15_000);

  test("the file of a new redis-server node is written back unchanged", async () => {
    const server = await startServer({ real: true, cluster: true });
    const bytes = await Bun.file(`${server.directory}/nodes.conf`).bytes();
    const text = latin1Text(bytes);
    await server.stop();
    expect(latin1Text(serializeClusterConfig(config(text)))).toBe(text);
    expect(text).toContain(" :0@0 myself,master - 0 0 0 connected\n");
  }, 15_000);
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
