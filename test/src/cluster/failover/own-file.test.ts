/** When nodes.conf says that a replica's append-only file follows its primary. Elections are in the simulator. */
import { expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import type { ReplicationFacts } from "../../../../src/cluster/events.ts";
import {
  a,
  b,
  me,
  ping,
  record,
  slotsOf,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

const loaded = { offset: 0, lastContactMs: 0, linkUp: false, loading: false, loadedOffset: 70 };

function restarted(facts: Partial<ReplicationFacts> = {}): Teller {
  const config = threePrimaries();
  const own = record(me, { flags: NodeFlag.myself | NodeFlag.replica, primaryId: a });
  const nodes = [own, ...config.nodes.slice(1)];
  const teller = new Teller({ ...config, nodes, fileFollows: true });
  teller.handle({ kind: "replication", facts: { ...loaded, hasCurrentFile: true, ...facts } });
  teller.connect().wait(200);
  return teller;
}

const follows = ({ core }: Teller): boolean => core.queries.config().fileFollows === true;

test("it stays so while the primary is silent, but not while that goes on without us", () => {
  const teller = restarted();
  teller.wait(5000);
  expect(follows(teller)).toBe(true);
  teller.hear(a, ping("ping"));
  teller.tick();
  expect(follows(teller)).toBe(false);
});

test.each([
  ["no file was loaded", { loadedOffset: undefined }],
  ["the file is not written", { hasCurrentFile: false }],
])("it ends if %s", (_, facts) => {
  expect(follows(restarted(facts))).toBe(false);
});

test.each([
  ["Atoll", { stance: "agrees" }, true],
  ["Redis", {}, false],
] as const)("with a voter of %s", (_, header, isAsking) => {
  const teller = restarted();
  teller.hear(b, { type: "fail", nodeId: a }, header);
  const effects = teller.wait(900);
  const isScheduled = effects.some(
    (each) => each.kind === "log" && /^Start of elec/.test(each.text),
  );
  expect(isScheduled).toBe(isAsking);
});

test.each([
  ["waits while it is behind", 900, b, false],
  ["waits until it knows the primary's offset", 0, b, false],
  ["stands once it has everything", 100, b, true],
  ["stands if the primary asks for that", 0, a, true],
])("a replica whose primary has started late %s", (_, replicationOffset, accuser, isStatus) => {
  const teller = restarted({ offset: 100, linkUp: true, lastContactMs: 1 });
  teller.handle({ kind: "site", voterIds: null, isUnfit: false });
  const facts = { ...loaded, offset: 100, linkUp: true, lastContactMs: teller.nowMs };
  teller.handle({ kind: "replication", facts });
  teller.hear(a, ping("ping"), { state: "fail", replicationOffset });
  teller.hear(accuser, { type: "fail", nodeId: a }, { state: "fail" });
  const isScheduled = teller.wait(900).some(({ text }) => /^Start of elec/.test(text));
  expect(isScheduled).toBe(isStatus);
});

test.each([
  ["takes over with a file that has followed", { fileFollows: true }, {}, [], true],
  ["does not take over with a file that has stopped following", {}, {}, [], false],
  ["takes over with the data in its memory", {}, { offset: 900, lastContactMs: 1 }, [], true],
  ["takes over with the file that it wrote as the primary", { heldData: "older" }, {}, [], true],
  ["does not trust that file if a third node may have led", { heldData: "older" }, {}, [b], false],
])("the only voter, left alone, %s", (_, saved, facts, others, isElected) => {
  const nodes = [
    record(me, { flags: NodeFlag.myself | NodeFlag.replica, primaryId: a }),
    record(a, { flags: NodeFlag.primary, slots: slotsOf([0, 16_383]) }),
    ...others.map((id) => record(id, { flags: NodeFlag.primary })),
  ];
  const teller = new Teller({ nodes, currentEpoch: 5, lastVoteEpoch: 0, ...saved });
  teller.handle({ kind: "site", voterIds: [me], isUnfit: false, isAlone: true });
  teller.handle({ kind: "replication", facts: { ...loaded, hasCurrentFile: true, ...facts } });
  teller.connect().wait(10_000);
  const own = teller.core.queries.config().nodes.find(({ id }) => id === me);
  expect((own.flags & NodeFlag.primary) !== 0).toBe(isElected);
});
