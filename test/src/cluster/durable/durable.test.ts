/** `test/simulator/durable` has the tests of the protocol as a whole. */

import { expect, test } from "bun:test";
import { DurableCore, type View } from "../../../../src/cluster/durable/core.ts";
import { usualPlan } from "../../../../src/cluster/durable/members.ts";
import { hasMoreData } from "../../../../src/cluster/durable/rules.ts";
import { Durable } from "../../../../src/cluster/durable/state.ts";
import {
  hardStateText,
  newHardState,
  parseHardState,
  parseStatus,
  type Status,
  statusText,
} from "../../../../src/cluster/durable/status.ts";

const [a, b, c] = [..."abc"].map((letter) => letter.repeat(40)) as [string, string, string];
const hardState = {
  term: 7,
  votedFor: a,
  heldTerm: 6,
  members: { term: 7, version: 9, ids: [a, b, c] },
};
const status: Status = {
  ...hardState,
  position: { term: 7, offset: 100 },
  hasData: true,
  primaryId: a,
  start: null,
  wantsToLeave: false,
};
const view: View = {
  isPrimary: true,
  primaryId: "",
  offset: 100,
  isLoading: false,
  wantsToLeave: false,
  isPatient: false,
  plan: usualPlan,
  isStalled: false,
  recentOffset: 0,
  isDown: () => false,
};

test("the texts of nodes.conf and of the bus stay as released", () => {
  const text = `7,${a},6,7,9,${a}:${b}:${c}`;
  expect(hardStateText(hardState)).toBe(text);
  expect(parseHardState(text)).toEqual(hardState);
  expect(parseHardState("0,,0,0,0,")).toEqual(newHardState);
  expect(parseStatus(`${text};7,100,1,${a},,0;later`)).toEqual(status);
  const other = { ...status, position: null, primaryId: "", start: 0, wantsToLeave: true };
  expect(parseStatus(statusText(other))).toEqual(other);
});

test("voters that are not the members follow them in both texts", () => {
  const members = { term: 7, version: 9, ids: [a], voterIds: [a, b, c] };
  expect(hardStateText({ ...hardState, members })).toBe(`7,${a},6,7,9,${a},${a}:${b}:${c}`);
  expect(parseStatus(statusText({ ...status, members })).members).toEqual(members);
});

test("pings after a voter's last write do not count against a candidate", () => {
  const voter = new DurableCore(a, hardState);
  voter.onLoaded({ term: 7, offset: 128 });
  voter.step({ ...view, isPrimary: false, lastMarker: { term: 7, offset: 100 } });
  const refuses = (offset: number) =>
    hasMoreData(parseStatus(statusText(voter.status))!, {
      ...status,
      position: { term: 7, offset },
    });
  expect([99, 100].map(refuses)).toEqual([true, false]);
  for (const lastMarker of [undefined, { term: 6, offset: 100 }]) {
    voter.step({ ...view, isPrimary: false, lastMarker });
    expect([127, 128].map(refuses)).toEqual([true, false]);
  }
});

test("a hand-over waits for held writes, and for reads whose PING has left", () => {
  const waits = (writtenOffset: number, readOffset: number) => {
    const durable = Object.assign(new Durable(a, hardState), { writtenOffset, readOffset });
    durable.service = "confirming";
    durable.core.commitOffset = 100;
    return [100, 114].map((pausedOffset) => durable.willRelease(pausedOffset));
  };
  expect(waits(100, 100)).toEqual([false, false]);
  expect(waits(114, 0)).toEqual([true, true]);
  expect(waits(100, 114)).toEqual([false, true]);
});

test("a cut or malformed text is none", () => {
  for (const list of [
    `${a}:`,
    `${a}:${b}:${b}`,
    `${a}:${b}:cc`,
    `${a},`,
    `${a},${b}:${b}`,
    `,${a}`,
  ])
    expect(parseHardState(`7,${a},6,7,9,${list}`)).toBeUndefined();
  expect(parseStatus(hardStateText(hardState))).toBeUndefined();
});

test("files that are behind the hard state have no position, and none may be ahead", () => {
  const shown = (term: number) => {
    const core = new DurableCore(a, hardState);
    core.onLoaded({ term, offset: 1 });
    return core.status.position?.term;
  };
  expect([5, 6, 7].map(shown)).toEqual([undefined, 6, 7]);
  // Such a node does not start: `forgetful` in recovery.ts.
  expect(() => shown(8)).toThrow("a term is saved before its data is stored");
});

test("a primary that has just started waits for each member that may answer", () => {
  const core = new DurableCore(a, hardState);
  core.onLoaded({ term: 7, offset: 100 });
  core.peers.set(b, status);
  core.step({ ...view, isPatient: true });
  expect(core.hardState.term).toBe(7);
  core.step({ ...view, isPatient: true, isDown: (id) => id === c });
  expect(core.hardState.term).toBe(8);
});

test("LOSE-DATA waits for a member that loads, also if that follows another", () => {
  const termWith = (isLoading: boolean) => {
    const core = new DurableCore(a, hardState);
    for (const id of [b, c]) {
      const other = new DurableCore(id, hardState);
      other.onEmptied();
      other.hasData = false;
      other.step({ ...view, isPrimary: false, ...(id === b ? { primaryId: a } : { isLoading }) });
      core.peers.set(id, other.status);
    }
    core.onLoaded({ term: 7, offset: 100 });
    core.acceptsLoss = true;
    core.step(view);
    return core.hardState.term;
  };
  expect([true, false].map(termWith)).toEqual([7, 8]);
});

test("LOSE-DATA leaps over the terms and member lists of the lost nodes, also during a campaign", () => {
  const core = new DurableCore(a, hardState);
  const voter = new DurableCore(b, hardState);
  voter.onEmptied();
  core.onLoaded({ term: 7, offset: 100 });
  core.acceptsLoss = true;
  for (const lossTermMin of [0, 1_000_000, 1_000_000]) {
    core.lossTermMin = lossTermMin;
    voter.peers.set(a, core.status);
    voter.step({ ...view, isPrimary: false, primaryId: a });
    core.peers.set(b, voter.status);
    core.step(view);
  }
  expect(core.isLeader).toBe(true);
  expect(core.hardState).toMatchObject({ term: 1_000_000, members: { term: 1_000_000 } });
});

test("a position from before the mode was turned off does not count", () => {
  const core = new DurableCore(a, { ...newHardState, term: 5 });
  core.onLoaded({ term: 5, offset: 100 });
  expect(core.status.position).toEqual({ term: 0, offset: 0 });
});

test("a leader gives way to a follower that is ahead of it in its own term", () => {
  const members = { term: 7, version: 9, ids: [a], voterIds: [a] };
  const leadsBeside = (offset: number) => {
    const core = new DurableCore(a, { ...hardState, members });
    core.onLoaded({ term: 7, offset: 100 });
    core.step(view);
    expect(core.stream.term).toBe(8);
    core.peers.set(b, { ...status, term: 8, members, position: { term: 8, offset } });
    core.step(view);
    return core.isLeader;
  };
  expect([100, 101].map(leadsBeside)).toEqual([true, false]);
});
