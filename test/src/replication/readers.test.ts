/** Which formats each replica gets, by transcripts of the effects of the replication core. */

import { expect, test } from "bun:test";
import { mayDropWrites } from "../../../src/replication/readers.ts";
import { applyReplconf } from "../../../src/replication/replconf.ts";
import { newTraits } from "../../../src/replication/replica-link.ts";
import { Transcript } from "../../support/replication/transcript.ts";

const starts = (lines: string[]): string[] => lines.filter((line) => line.startsWith("startSnap"));

test.each([
  ["redis", "capa psync2", ""],
  ["valkey", "capa psync2", ""],
  ["valkey", "capa rdb-channel-repl", ""],
  ["redis", "version 9.1.0", "valkey "],
  ["redis", "version 8.1.3", "valkey "],
  ["valkey", "version 9.0.0 capa atoll", ""],
  ["redis", "rdb-only 1", ""],
  ["valkey", "rdb-only 1", "valkey "],
] as const)("with file-family %s, after REPLCONF %s", (fileFamily, words, family) => {
  const primary = new Transcript({ options: { fileFamily } });
  expect(primary.replconf(7, "capa", "eof", ...words.split(" "))).toEqual(["send 7 +OK\\r\\n"]);
  expect(starts(primary.psync(7, "?", -1))).toEqual([
    `startSnapshot 1 streamed [7] all ${family}at 0`,
  ]);
});

test("a version must have three numbers", () => {
  expect(new Transcript().replconf(7, "version", "9\r\n")).toEqual([
    "send 7 -ERR Unrecognized version format\\r\\n",
  ]);
});

test("replicas that wait together get one snapshot for each family", () => {
  const primary = new Transcript({ options: { disklessSyncDelayMs: 2000 } });
  for (const id of [7, 8, 9, 10]) {
    primary.replconf(id, "capa", "eof", ...(id % 2 === 0 ? ["version", "9.1.0"] : []));
    primary.psync(id, "?", -1);
  }
  expect(starts(primary.wait(2))).toEqual(["startSnapshot 1 streamed [7,9] all at 14"]);
  expect(starts(primary.do({ kind: "snapshotStreamed", snapshotId: 1 }))).toEqual([
    "startSnapshot 2 streamed [8,10] all valkey at 14",
  ]);
});

test("a replica does not join the spooled file of the other family", () => {
  const primary = new Transcript({ options: { disklessSync: false } });
  primary.psync(7, "?", -1);
  primary.replconf(8, "version", "9.1.0");
  expect(primary.psync(8, "?", -1)).toEqual(["replicaAttached 8"]);
  expect(starts(primary.do({ kind: "snapshotSpooled", snapshotId: 1, length: 10 }))).toEqual([
    "startSnapshot 2 spooled [8] all valkey at 0",
  ]);
});

test("Valkey 8 is refused while fields expire, and is named once if they begin to later", () => {
  let expires = true;
  const primary = new Transcript({ holdsExpiringFields: () => expires });
  const warnings = () => primary.logs.filter((line) => line.includes("is Valkey 8.1.3, which"));
  primary.replconf(7, "capa", "eof", "version", "8.1.3");
  expect(primary.psync(7, "?", -1)).toEqual([
    expect.stringMatching(/^send 7 -NOMASTERLINK Replica .* cannot hold hashes with expiring/),
  ]);
  expires = false;
  expect(starts(primary.psync(7, "?", -1))).toHaveLength(1);
  primary.wait(2);
  expect(warnings()).toHaveLength(1);
  expires = true;
  primary.wait(3);
  expect(warnings()).toHaveLength(2);
});

test("a replica without hidden samples joins no file from before a repair, and a tool keeps its own", () => {
  const primary = new Transcript({ options: { disklessSync: false } });
  primary.psync(7, "?", -1);
  expect(primary.do({ kind: "seriesRepaired" })).toEqual([]);
  primary.replconf(8, "listening-port", "7000");
  expect(primary.psync(8, "?", -1)).toEqual(["replicaAttached 8"]);
});

test.each([
  ["capa psync2", true],
  ["version 8.1.3", true],
  ["version 9.1.0", false],
  ["capa rdb-channel-repl", false],
  ["capa atoll", false],
])("after REPLCONF %s, writes of expiring fields may be dropped: %p", (words, mayDrop) => {
  const traits = newTraits();
  applyReplconf(traits, words.split(" "));
  expect(mayDropWrites({ traits }, { modules: [], hasExpiringFields: true })).toBe(mayDrop);
  expect(mayDropWrites({ traits }, { modules: [], hasExpiringFields: false })).toBe(false);
});
