/** Options, records and directories for the tests of a box that start no process. */
import { afterAll } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { BoxOptions } from "../../../src/box/options.ts";
import { parseUpArguments } from "../../../src/cli/up/options.ts";
import type { BoxRecord, Shape } from "../../../src/keeper/site.ts";

export function boxOptions(...words: readonly string[]): BoxOptions {
  const parsed = parseUpArguments(["--join", "a,b,c", "--secret-file", "/site.key", ...words]);
  if (parsed.kind !== "box") throw new Error(JSON.stringify(parsed));
  return parsed.options;
}

export function boxRecord(shape: Shape = {}): BoxRecord {
  const seats = ["a:7000", "b:7000", "c:7000"].map((name) => ({ name, isWitness: false }));
  const members = seats.map((seat, at) => ({
    ...seat,
    id: String(at + 1).repeat(32),
    joinedAs: seat.name,
    generation: 1,
    version: 1,
    state: "member" as const,
  }));
  const site = { id: "f".repeat(32), shape, seats, members, wasWhole: true, abandoned: [] };
  return {
    id: members[0]!.id,
    site: { ...site, isEncrypted: true },
    nodeCount: 2,
    hasEnded: false,
  };
}

/** Returns a function that makes empty directories. They are deleted after the file's tests. */
export function folders(): () => string {
  const parent = mkdtempSync(join(tmpdir(), "atoll-box-"));
  afterAll(() => rmSync(parent, { recursive: true, force: true }));
  return () => mkdtempSync(join(parent, "b"));
}
