import { expect, spyOn, test } from "bun:test";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findTwin, hearMajority, twinAmong } from "../../../src/box/first-calls.ts";
import { refuseTwin } from "../../../src/box/refusal.ts";
import { silences } from "../../../src/health/box-phrases.ts";
import { answer, emptyReport } from "../keeper/sites.ts";

const own = emptyReport("d");
const keeper = { report: () => own, contacts: () => ["a:7000"] };

test("a box finds a running copy of itself under its stored name, also after a slow dial", async () => {
  const twin = { ...answer(emptyReport("d", { runId: "other" })), ip: "192.0.2.4" };
  const replies = [{ contact: "d:7000", silence: "does not answer" }, twin];
  const call = async (names: string[]) =>
    names.map((name) => (name === "d:7000" ? replies.shift() : answer(emptyReport("a"))));
  expect((await findTwin({ call }, keeper))?.ip).toBe("192.0.2.4");
});

test.each([
  ["a twin", "other", "192.0.2.9"],
  ["itself", own.runId, undefined],
])("a box finds %s at the address that the others have for it", async (_, runId, expected) => {
  const peer = { report: { id: "a", site: { members: [{ id: own.id, name: "new:7000" }] } } };
  const found = { report: { ...own, runId }, ip: "192.0.2.9" };
  const call = async (names) => names.map((name) => (name === "new:7000" ? found : peer));
  expect((await findTwin({ call }, keeper))?.ip).toBe(expected);
});

test("its own answer is no copy, and a refusal is not waited for", async () => {
  let calls = 0;
  const call = async () => {
    calls++;
    return [{ contact: "a:7000", silence: "refuses the connection" }, answer(own)];
  };
  expect([await findTwin({ call }, keeper), calls]).toEqual([undefined, 1]);
});

test.each([
  [silences.mute, 3, 1],
  [silences.refused, 1, 0],
])("before its nodes start, a box whose peer %s calls %d times", async (silence, calls, heard) => {
  const members = ["a", "b", "c"].map((id) => ({ id, state: "member" }));
  const box = { contacts: () => ["b", "c"], report: () => ({ id: "a", site: { members } }) };
  let count = 0;
  const call = async () => [++count < 3 ? { silence } : { report: { id: "b" } }, { silence }];
  expect([(await hearMajority({ call }, box, () => false)).length, count]).toEqual([heard, calls]);
});

test.each([
  ["a:7000", 2],
  ["d:7000", 9],
])("a silent %s gets %d calls of 600 ms", async (contact, expected) => {
  let calls = 0;
  using _clock = spyOn(performance, "now").mockImplementation(() => calls * 600);
  const call = async () => {
    calls++;
    return [{ contact, silence: silences.mute }];
  };
  await findTwin({ call }, keeper);
  expect(calls).toBe(expected);
});

test.each([
  ["is starting", 0, {}],
  ["has had a round", 1, { silentIds: [] }],
  ["has nodes", 1, { nodes: [{}] }],
])("a late twin that %s leaves %d saved refusals", async (_, count, more) => {
  const twin = { ...own, runId: "other", silentIds: undefined, ...more };
  const call = async () => [answer(twin), answer(own)];
  const found = twinAmong(await hearMajority({ call }, keeper, () => false), own);
  const directory = mkdtempSync(join(tmpdir(), "atoll-twin-"));
  try {
    expect(refuseTwin(directory, found)).toContain("cannot share an identity");
    expect(readdirSync(directory)).toHaveLength(count);
  } finally {
    rmSync(directory, { recursive: true });
  }
});
