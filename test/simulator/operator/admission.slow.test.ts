/** What empty boxes may do in a site that has lost its majority, and the commands that let them join. */
import { expect, test } from "bun:test";
import { advised } from "../../support/health/remedies.ts";
import { switchOff } from "../site/faults.ts";
import { checkKept, lastWrites, settle } from "../site/settling.ts";
import { Site } from "../site/site.ts";
import { SiteWorld } from "../site/world.ts";
import { Ledger } from "./ledger.ts";
import { Operator } from "./operator.ts";
import { Shelf } from "./shelf.ts";
import { afterRound } from "./target.ts";

function founded(layout = {}) {
  const ledger = new Ledger(layout.isDurable === true);
  const world = new SiteWorld({ seed: 1, writes: ledger });
  const site = new Site(world, { hosts: 3, witnesses: 0, shape: { shards: 1 }, ...layout });
  site.found();
  const shelf = new Shelf(site);
  const written = lastWrites(site.boxes);
  world.run(500);
  const primary = shelf.bays.find(({ box }) => box.nodes.some((node) => node.owns(100)));
  const others = shelf.bays.filter((bay) => bay !== primary);
  return {
    world,
    site,
    shelf,
    primary,
    others,
    operator: new Operator(world, shelf, ledger),
    replace(bays, hasNewAddress = false) {
      for (const bay of bays) shelf.startEmpty(bay, hasNewAddress);
      world.run(4000);
    },
    expectWhole(writes = written) {
      settle(shelf.running, 0);
      checkKept(shelf.running, writes);
    },
  };
}

const reasonOf = ({ keeper, clockMs }) => keeper.healthAt(clockMs).reason;
const silentNames = ({ keeper }) =>
  keeper.lines().flatMap(({ name, silence }) => (silence ? name : []));
const dismiss = (box, name, losesData = true) =>
  afterRound(box).submit({ kind: "dismiss", name, losesData });

test.each([{ shape: {} }, { isDurable: true }])(
  "empty boxes leave no trace in a site with %j",
  (layout) => {
    const { shelf, primary, others, replace, expectWhole } = founded(layout);
    const { record } = primary.box;
    replace(others);
    expect(primary.box.record).toBe(record);
    expect(reasonOf(primary.box)).toContain("cannot join without the majority");
    for (const { box } of others) {
      expect(box.nodes).toEqual([]);
      expect(box.submit({ kind: "leave" })).toContain("has not joined");
    }
    expect(dismiss(primary.box, silentNames(primary.box)[0], false)).toContain(
      "may have newer data",
    );
    for (const bay of others) shelf.bringBack(bay);
    expectWhole();
  },
);

test("a waiting box joins when a majority returns, also after its own restart", () => {
  const { shelf, others, replace, expectWhole } = founded();
  replace(others);
  others[1].box.stop();
  others[1].box.start();
  shelf.bringBack(others[0]);
  expectWhole();
});

test("a waiting box neither recovers nor founds a site when the last member is gone", async () => {
  const { primary, others, replace, operator } = founded();
  replace(others);
  replace([primary]);
  expect(primary.box.keeper.outlook.text).toContain("waits to join an earlier site");
  expect(await operator.recover({ confirms: true })).toMatch(/changed nothing.*empty the folder/s);
});

test.each([
  [{}, { kind: "failover", mode: "takeover" }],
  [
    { hosts: 2, witnesses: 1 },
    { kind: "failover", mode: "takeover" },
  ],
  [{ isDurable: true }, { kind: "acceptLoss" }],
])("in a site with %j, the command %j alone admits the new boxes", (layout, command) => {
  const { primary, others, replace, expectWhole } = founded(layout);
  replace([primary, others[1]]);
  expect(others[0].box.nodes[0].order(command)).toBeUndefined();
  expectWhole();
});

test("a takeover from before the outage admits nobody", () => {
  const { world, primary, others, replace } = founded();
  others[0].box.nodes[0].order({ kind: "failover", mode: "takeover" });
  world.run(2000);
  replace([primary, others[1]]);
  expect(primary.box.record.isApplicant).toBe(true);
});

test("with three shards, the manual steps also work on a new box at a new address", () => {
  const { world, primary, others, replace, shelf } = founded({ shape: {} });
  replace(others, true);
  primary.box.nodes
    .find(({ primaryId }) => primaryId)
    .order({ kind: "failover", mode: "takeover" });
  // The survivor must poll its nodes, and then the new box must fetch its report.
  world.run(1500);
  for (const name of silentNames(primary.box)) expect(dismiss(others[0].box, name)).toBeUndefined();
  settle(shelf.running, 0);
  expect(lastWrites(shelf.running)).not.toContain(undefined);
});

test("a recovery by hand outranks an election, a new member and a removal that the survivor has missed", () => {
  const { world, site, shelf, primary, others, replace, expectWhole } = founded();
  switchOff(primary.box);
  const stranger = site.add();
  stranger.start();
  world.run(5000);
  expect(dismiss(stranger, silentNames(stranger)[0], false)).toBeUndefined();
  world.run(1000);
  switchOff(stranger);
  for (const bay of others) shelf.takeOut(bay);
  primary.box.start();
  replace(others, true);
  for (const name of silentNames(primary.box)) expect(dismiss(primary.box, name)).toBeUndefined();
  // A crash right after the command must not skip anything.
  primary.box.stop();
  primary.box.start();
  expectWhole();
  expect(primary.box.nodes[0].state.myself.configEpoch).toBeGreaterThan(
    stranger.nodes[0].state.maxEpoch,
  );

  const written = lastWrites(shelf.running);
  world.rules.released.add(stranger.record.id);
  stranger.start();
  for (const { original, ip } of others) shelf.plugIn(original, ip);
  world.until("the lost boxes end", 5000, () => site.members.length === 1);
  expect(site.members).toEqual([primary.box]);
  expectWhole(written);
});

test("a box that was replaced at another address is removed as advised", async () => {
  const { primary, others, replace, operator, expectWhole } = founded();
  replace([others[0]], true);
  const [command] = advised("remove-lost-box", await operator.recover({ confirms: true }));
  expect(dismiss(primary.box, command.split(" ").at(-1), false)).toBeUndefined();
  expectWhole();
});

test("a replica that is not elected is promoted as advised", async () => {
  const { world, primary, others, operator, expectWhole } = founded({
    hosts: 2,
    witnesses: 1,
  });
  const [{ box }] = others;
  switchOff(box);
  world.run(4000);
  primary.box.emptyNode(primary.box.nodes[0]);
  box.start();
  world.run(6000);
  expect(advised("recover-promote", reasonOf(box))).toEqual(["atoll recover"]);
  expect(await operator.recover({ confirms: true })).toEndWith("\nhealthy\n");
  expectWhole();
});

function setText(box, text) {
  box.edit(() => text);
  box.world.until("the text is stored", 10_000, () => box.keeper.shared.text === text);
  box.world.run(1000);
}

test("boxes that a new box admits get the configuration before their nodes start", () => {
  const { world, primary, others, replace } = founded();
  setText(primary.box, "timeout 7\n");
  replace(others);
  const [{ box }] = others;
  expect(dismiss(box, silentNames(box)[0])).toBeUndefined();
  world.until("the box joins", 3000, () => !box.record.isApplicant);
  expect(box.record.shared.text).toBe("timeout 7\n");
});

test("a lost box that was not removed does not undo later changes of the configuration", () => {
  const { world, shelf, primary, others, replace } = founded();
  const [{ box }] = others;
  switchOff(box);
  for (const seconds of [1, 2, 3]) setText(primary.box, `timeout ${seconds}\n`);
  replace([primary, others[1]], true);
  box.start();
  world.run(3000);
  box.nodes[0].order({ kind: "failover", mode: "takeover" });
  world.run(4000);
  setText(box, "timeout 9\n");
  shelf.plugIn(primary.original, primary.ip);
  world.run(3000);
  for (const each of [box, primary.original]) expect(each.keeper.shared.text).toBe("timeout 9\n");
});

test("a spare from an earlier attempt on another survivor does not disturb the recovered site", async () => {
  const { world, shelf, primary, others, replace, operator, expectWhole } = founded();
  replace(others, true);
  await operator.recover({ confirms: true });
  const [{ box: spare }] = others;
  for (const bay of shelf.bays) shelf.takeOut(bay);
  shelf.bringBack(others[0]);
  replace([primary, others[1]], true);
  await operator.recover({ confirms: true });
  world.rules.released.add(spare.record.id);
  shelf.plugIn(spare, world.newAddress());
  world.until("the spare ends", 5000, () => spare.hasEnded);
  expectWhole();
});

test("after an interrupted recovery, the old cards are not promised to lose nothing", async () => {
  const { others, replace, operator } = founded();
  replace(others);
  expect(await operator.recover({ confirms: true, stepsMax: 1 })).not.toContain("no longer holds");
  expect(await operator.recover({ confirms: false })).toContain("no longer holds");
});

test("no box is removed while a restarted primary waits for the replica on it", async () => {
  const { world, primary, others, operator } = founded({ hosts: 4 });
  const { box } = others.find((bay) => bay.box.nodes[0].primaryId);
  for (const each of [box, primary.box]) switchOff(each);
  primary.box.start();
  world.run(300);
  primary.box.nodes[0].core["context"].handOver.hasLostData = true;
  expect(await operator.recover({ confirms: true }, primary.box)).toMatch(
    /changed nothing.*at risk/s,
  );
});

test("the old cards can be put back one at a time", async () => {
  const { world, shelf, primary, others, replace, operator, expectWhole } = founded({
    hosts: 2,
    witnesses: 1,
  });
  const [{ box: stale }, witness] = others;
  switchOff(stale);
  world.run(4000);
  const written = lastWrites(shelf.running);
  shelf.takeOut(witness);
  shelf.takeOut(primary);
  stale.start();
  replace([primary], true);
  expect(await operator.recover({ confirms: true })).toMatch(/changed nothing.*are not enough/s);
  replace([primary]);
  expect(await operator.recover({ confirms: false })).toContain(
    `Start ${silentNames(stale).join(", ")} with`,
  );
  shelf.bringBack(witness);
  world.run(6000);
  expect(advised("bring-primary-back", reasonOf(stale))).toEqual([]);
  shelf.bringBack(primary);
  expectWhole(written);
});
