import { describe, expect, test } from "bun:test";
import { parseUpArguments, passwordOf, type UpArguments } from "../../../../src/cli/up/options.ts";

function reasonOf(...argv: string[]): string {
  const parsed: UpArguments = parseUpArguments(argv);
  return parsed.kind === "error" ? parsed.reason : `no error: ${parsed.kind}`;
}

test("without arguments there are six nodes from port 7000 on", () => {
  expect(parseUpArguments([])).toEqual({
    kind: "options",
    options: {
      nodes: 6,
      replicas: 1,
      port: 7000,
      host: "127.0.0.1",
      tls: false,
      directory: "atoll-data",
      nodeTimeoutMs: 5000,
      detach: false,
      serverArguments: [],
      given: new Set(),
    },
  });
});

test("given options are remembered, and arguments after -- are passed to the servers", () => {
  const parsed = parseUpArguments(["--nodes=9", "--replicas", "2", "--", "--maxmemory", "1mb"]);
  expect(parsed).toMatchObject({
    kind: "options",
    options: {
      nodes: 9,
      replicas: 2,
      serverArguments: ["--maxmemory", "1mb"],
      given: new Set(["nodes", "replicas"]),
    },
  });
});

test.each([
  [["--shards", "1"], 3, 2],
  [["--shards", "1", "--replicas", "0"], 1, 0],
  [["--shards", "1", "--nodes", "5"], 5, 4],
  [["--shards", "4"], 8, 1],
  [["--shards", "3", "--replicas", "2"], 9, 2],
  [["--shards", "3", "--nodes", "5"], 5, 0],
])("%j makes %d nodes with %d replicas for each primary", (argv, nodes, replicas) => {
  const shards = Number(argv[1]);
  expect(parseUpArguments(argv)).toMatchObject({ options: { shards, nodes, replicas } });
});

test("--help has priority over other options", () =>
  expect(parseUpArguments(["--help"])).toEqual({ kind: "help" }));

describe("a short error for", () => {
  test.each([
    [["--node", "6"], "unknown option --node; see atoll up --help"],
    [["--nodes", "six"], '--nodes must be a whole number from 1 to 100, not "six"'],
    [["--nodes", "101"], '--nodes must be a whole number from 1 to 100, not "101"'],
    [["--port", "0"], '--port must be a whole number from 1 to 55535, not "0"'],
    [["--port", "60000"], '--port must be a whole number from 1 to 55535, not "60000"'],
    [["--host", "localhost"], '--host must be an IP address, not "localhost"'],
    [
      ["--host", "0.0.0.0"],
      "--host must be an address that nodes and clients can connect to, not 0.0.0.0",
    ],
    [
      ["--port", "55535"],
      "6 nodes starting at port 55535 need bus ports up to 65540; the highest possible port is 65535",
    ],
    [["--shards", "0"], '--shards must be a whole number from 1 to 100, not "0"'],
    [["--shards", "51"], "--shards 51 makes 102 nodes; at most 100 are possible"],
    [
      ["--shards", "2", "--replicas", "2", "--nodes", "4"],
      "--shards 2 with 2 replicas for each primary makes 6 nodes, not 4; omit --nodes",
    ],
    [
      ["--shards", "4", "--nodes", "3"],
      "--shards 4 with 0 replicas for each primary makes 4 nodes, not 3; omit --nodes",
    ],
    [["--plain-port", "65536"], '--plain-port must be a whole number from 0 to 65535, not "65536"'],
    [
      ["--sentinel", "--plain-port", "6379"],
      "--shards and --plain-port are for a cluster, not for --sentinel",
    ],
    [
      ["--", "--cluster-plain-port", "6379"],
      '--cluster-plain-port would give all nodes the same port; use --plain-port before "--"',
    ],
    [
      ["--nodes", "4"],
      "4 nodes with 1 replicas for each primary make 2 primaries; a cluster needs 3, so at least 6 nodes; use --replicas 0 or --nodes 6",
    ],
  ])("%j", (argv, reason) => expect(reasonOf(...argv)).toBe(reason));

  test("an unexpected argument and a missing value are errors", () => {
    expect(reasonOf("start")).toContain("start");
    expect(reasonOf("--nodes")).toContain("--nodes");
  });
});

test("the servers' password is also used by replicas and by atoll up", () => {
  const parsed = parseUpArguments(["--", "--requirepass", "first", "--requirepass", "last"]);
  if (parsed.kind !== "options") throw new Error(parsed.kind);
  const { serverArguments } = parsed.options;
  expect(serverArguments.slice(-2)).toEqual(["--masterauth", "last"]);
  expect(passwordOf(serverArguments)).toBe("last");
  expect(passwordOf(["--maxmemory", "1mb"])).toBeUndefined();
});

test("--sentinel has ports of its own, no bus ports and a fixed number of nodes", () => {
  expect(parseUpArguments(["--sentinel"])).toMatchObject({
    options: { sentinel: true, port: 7050 },
  });
  expect(reasonOf("--sentinel", "--port", "65530")).toBe("no error: options");
  expect(reasonOf("--sentinel", "--port", "65531")).toContain("from 1 to 65530");
  expect(reasonOf("--sentinel", "--replicas", "1")).toContain("are for a cluster");
});

test.each([
  ["--sentinel", "not for --sentinel"],
  ["--shards 2", "need --shards 1"],
  ["--nodes 2", "need --replicas 2 or more"],
  ["--nodes 15", "at most 14 nodes"],
])("--durable does not go with %s", (words, reason) => {
  expect(parseUpArguments(["--durable", ...words.split(" ")]).reason).toContain(reason);
});

test.each([
  ["", 1],
  [" --shards 3", 3],
])("a box with --durable%s founds %d shards", (words, shards) => {
  const line = `--durable --join a,b,c --secret-file k${words}`;
  expect(parseUpArguments(line.split(" ")).options).toMatchObject({ shape: { shards } });
});
