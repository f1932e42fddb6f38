import { expect, test } from "bun:test";
import { forecastOf, progressText } from "../../../../../src/dashboard/page/actions/texts.ts";
import type { Action } from "../../../../../src/dashboard/protocol.ts";
import type { Fleet } from "../../../../../src/deployment/fleet.ts";
import {
  changed,
  failedNode,
  judged,
  kept,
  sampleFleet,
} from "../../../../support/dashboard/sample-fleets.ts";

const six = sampleFleet();
const at = (index: number) => six.nodes[index]!.address;

/** Each warning follows an exclamation mark. */
function said(action: Action, fleet: Fleet = six): string {
  const { sentences, warnings } = forecastOf(action, fleet);
  return [sentences.join(" "), ...warnings].join(" ! ");
}

test("a failover says who gets what, and what may be lost", () => {
  const action = { kind: "failover", replica: at(3), mode: "safe" } as const;
  expect(said(action)).toBe(
    "7003 becomes the primary of 5,461 slots. 7000 becomes its replica. Writes to these slots pause for a moment; none is lost.",
  );
  expect(said({ ...action, mode: "force" })).toEndWith(
    "Writes that have not reached 7003 are lost.",
  );
  expect(said({ ...action, mode: "takeover" })).toContain(
    "! Too few nodes are left for an election",
  );
  expect(
    said({ ...action, replica: at(1) }, sampleFleet({ kind: "servers", replicas: 2 })),
  ).toMatch(/7002 will follow 7001.*! Clients must write to 10.0.0.2:7001/);
  expect(
    said({ kind: "sentinel-failover", group: "shop0" }, sampleFleet({ kind: "sentinel" })),
  ).toMatch(/^The sentinel makes 7001 the primary.*! Writes that 7000 accepts/);
});

test("a rebalance says how many slots move, from whom to whom", () => {
  const empty = { role: "primary", primary: null } as const;
  expect(said({ kind: "rebalance" }, changed(six, { 5: empty }))).toBe(
    "4,096 slots move from 7000, 7001 and 7002 to 7005, with about 300 MiB of data. Clients keep working meanwhile. ! 7005 will have slots, but no replica.",
  );
  const single = changed(sampleFleet({ primaries: 1 }), { 1: empty });
  expect(said({ kind: "rebalance" }, single)).toContain("! One primary has all slots now.");
});

test("a removal says where slots and replicas go, and what is left unprotected", () => {
  const remove = (index: number, fleet?: Fleet) =>
    said({ kind: "remove-node", node: at(index) }, fleet);
  expect(remove(2)).toMatch(
    /^5,461 slots move from 7002 to 7000 and 7001.*7005 will copy and follow another primary. ! Two primaries are left/,
  );
  expect(remove(0)).toContain("! 7000 serves this page");
  expect(remove(4)).toContain("! 7001 is left without a replica.");
  expect(remove(3, sampleFleet({ replicas: 6 }))).not.toContain("!");
  expect(remove(4, changed(six, { 1: failedNode }))).toContain("may be the last copy of its data");
  expect(remove(4, changed(six, { 4: failedNode }))).toContain("Delete its nodes.conf");
});

test("the time that is left follows from the speed so far", () => {
  const progress = { done: 1024, total: 4096, unit: "slots" };
  expect(progressText(progress, 500)).toBe("1,024 of 4,096 slots");
  expect(progressText(progress, 30_000)).toBe("1,024 of 4,096 slots · about 1 min left");
});

test("a running keeper is named first, unless the action only saves", () => {
  const fleet = changed(sampleFleet({ replicas: 4 }), {
    6: { role: "primary", primary: null, facts: { link: null } },
  });
  const actions: Action[] = [
    { kind: "failover", replica: at(3), mode: "safe" },
    { kind: "add-node", address: "", primary: null },
    { kind: "remove-node", node: at(3) },
    { kind: "rebalance" },
  ];
  for (const action of actions) {
    expect(forecastOf(action, kept(fleet, "healthy")).warnings[0]).toContain("keeper");
    for (const state of ["paused", "absent"] as const)
      expect(said(action, kept(fleet, state))).toBe(said(action, fleet));
  }
  expect(said({ kind: "save", nodes: [at(0)] }, kept(fleet, "healthy"))).not.toContain("keeper");
});

test("two primaries are enough where the boxes vote", () => {
  const action: Action = { kind: "remove-node", node: at(2) };
  expect(said(action, sampleFleet())).toContain("the surviving primary alone is not a majority");
  expect(said(action, judged(sampleFleet(), "healthy"))).not.toContain("majority");
});
