import { expect, test } from "bun:test";
import { compareCopies } from "../../../src/backup/survivors.ts";

const restarted = (replid, offset) => ({
  node: { isReplica: true },
  epoch: 1,
  info: `# Replication\r\nslave_repl_offset:1\r\nreplica_file_offset:${offset}\r\nreplica_lineage:${replid}-${offset}\r\n`,
});

test("a salvage compares the offsets of replicas only within one history", () => {
  expect(compareCopies(restarted("a", 200), restarted("a", 100))).toBeLessThan(0);
  expect(compareCopies(restarted("b", 200), restarted("a", 100))).toBe(0);
});
