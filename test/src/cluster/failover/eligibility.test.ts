/** Breaks each rule of an election in a shard where it would otherwise succeed, in every mode. */
import { expect, test } from "bun:test";
import { MessageFlag, NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { Durable } from "../../../../src/cluster/durable/state.ts";
import { newHardState } from "../../../../src/cluster/durable/status.ts";
import { chooseElectorate } from "../../../../src/cluster/electorate/choose.ts";
import {
  electionRules,
  ownObjection,
  voterObjection,
} from "../../../../src/cluster/failover/eligibility.ts";
import {
  a,
  b,
  me,
  record,
  replica,
  rival,
  slotsOf,
  Teller,
} from "../../../support/cluster/core.ts";

const all = ["roles", "list", "members"];
const asynchronous = ["roles", "list"];
const list = ["list"];
const members = ["members"];
const site = { isUnfit: false, isSoleVoter: false, isAlone: false };
const lags = "it lags too far behind its master";
const at = (offset: number, term = 7) => ({ term, offset });

/** The primary A has failed. We may stand, and we may vote for `sender`. All three replicas have the offset 100. */
function shardIn(mode: string) {
  const slots = slotsOf([0, 16_383]);
  const nodes = [
    record(me, { flags: NodeFlag.myself | NodeFlag.replica, primaryId: a }),
    record(a, { configEpoch: 2, slots }),
    ...[replica, rival].map((id) => record(id, { flags: NodeFlag.replica, primaryId: a })),
  ];
  const { context } = new Teller({ nodes, currentEpoch: 6, lastVoteEpoch: 0 }).core;
  const { state, myself, nowMs } = context;
  const facts = { ...context.facts, loading: false, offset: 100, lastContactMs: nowMs };
  context.facts = facts;
  const primary = state.find(a);
  primary.flags |= NodeFlag.fail;
  const ids = [a, me, replica];
  if (mode === "list") state.voterList = { primaryId: a, epoch: 2, version: 2, ids };
  for (const node of primary.replicas)
    Object.assign(node, { stance: "asks", shownList: state.voterList });
  const hardState = {
    ...newHardState,
    term: 7,
    heldTerm: 7,
    members: { term: 7, version: 1, ids },
  };
  const durable = new Durable(me, hardState);
  const core = durable.shards.home;
  core.onLoaded(at(100));
  core.view = { isLoading: false, isDown: (id) => id === a };
  const report = (id: string, changes = {}) =>
    durable.shards.notePeer(id, { ...core.status, ...changes }, []);
  report(replica);
  report(rival);
  if (mode === "members") state.durable = durable;
  chooseElectorate(context);
  const request = { currentEpoch: 6, configEpoch: 2, replicationOffset: 100, primaryId: a, slots };
  return {
    context,
    state,
    myself,
    facts,
    primary,
    sender: state.find(replica),
    request,
    core,
    report,
  };
}

type Shard = ReturnType<typeof shardIn>;

function recover({ primary }: Shard): void {
  primary.flags &= ~NodeFlag.fail;
}

function outrun({ primary }: Shard): void {
  primary.offsetSamples.push({ atMs: 0, offset: 101 }, { atMs: 9000, offset: 500 });
}

/** Makes us the failed primary of the other two replicas, in a site. */
function lead({ context, state, myself, primary }: Shard): void {
  context.site = site;
  Object.assign(myself, {
    flags: NodeFlag.myself | NodeFlag.primary | NodeFlag.fail,
    primary: null,
    slotCount: 1,
  });
  for (const node of [replica, rival].map((id) => state.find(id))) {
    node.primary = myself;
    myself.replicas.push(node);
  }
  primary.replicas.length = 0;
}

// Each row has the rule, who checks it, the modes, what a manual failover does, the reason, and how it is broken.
const table: [
  string,
  "candidate" | "voter",
  string[],
  "binds" | "waived",
  string,
  (shard: Shard) => unknown,
][] = [
  [
    "ask in the current epoch",
    "voter",
    all,
    "binds",
    "reqEpoch (6) < curEpoch(7)",
    ({ state }) => state.currentEpoch++,
  ],
  [
    "get one vote per epoch",
    "voter",
    all,
    "binds",
    "already voted for epoch 6",
    ({ state }) => Object.assign(state, { lastVoteEpoch: 6 }),
  ],
  [
    "finish loading",
    "candidate",
    all,
    "binds",
    "notDue",
    ({ facts }) => Object.assign(facts, { loading: true }),
  ],
  ["be a replica", "candidate", all, "binds", "notDue", lead],
  [
    "be a replica",
    "candidate",
    all,
    "binds",
    "notDue",
    ({ primary }) => Object.assign(primary, { slotCount: 0 }),
  ],
  [
    "be a replica",
    "voter",
    all,
    "binds",
    "it is a master node",
    ({ sender }) => Object.assign(sender, { flags: NodeFlag.primary }),
  ],
  [
    "have a known or forgotten primary",
    "voter",
    all,
    "binds",
    "I don't know its master",
    ({ sender }) => Object.assign(sender, { primary: null }),
  ],
  [
    "leave a primary on the first box",
    "candidate",
    all,
    "waived",
    "notDue",
    ({ context }) => {
      context.site = site;
      context.electorate = { ...context.electorate, voterCount: 1, hasVote: ({ id }) => id === b };
    },
  ],
  ["replace only a primary that is gone", "candidate", all, "waived", "notDue", recover],
  ["replace only a primary that is gone", "voter", all, "waived", "its master is up", recover],
  [
    "be allowed to fail over",
    "candidate",
    all,
    "waived",
    "notDue",
    ({ context }) => Object.assign(context.options, { replicaNoFailover: true }),
  ],
  [
    "ask a voter that has seen the primary serve",
    "voter",
    all,
    "waived",
    "I have never seen its master serve",
    ({ context, primary }) => {
      context.site = site;
      primary.slotCount = 0;
    },
  ],
  [
    "hold the shard's data",
    "candidate",
    asynchronous,
    "waived",
    "noData",
    ({ state }) => Object.assign(state, { heldData: "foreign" }),
  ],
  ["be current", "candidate", asynchronous, "waived", "lag", outrun],
  [
    "be current",
    "candidate",
    asynchronous,
    "waived",
    "lag",
    ({ myself }) => Object.assign(myself.lag, { neededOffset: 101 }),
  ],
  ["be current", "voter", asynchronous, "waived", lags, outrun],
  [
    "be current",
    "voter",
    asynchronous,
    "waived",
    lags,
    ({ sender }) => Object.assign(sender.lag, { neededOffset: 101 }),
  ],
  [
    "reach the primary's intact files",
    "voter",
    asynchronous,
    "waived",
    lags,
    (shard) => {
      lead(shard);
      shard.facts.offset++;
    },
  ],
  [
    "catch up after a restart",
    "candidate",
    asynchronous,
    "waived",
    "lag",
    ({ context, facts }) => {
      context.site = site;
      facts.linkUp = true;
    },
  ],
  [
    "have recent data",
    "candidate",
    asynchronous,
    "waived",
    "dataAge",
    ({ facts }) => Object.assign(facts, { lastContactMs: 1 }),
  ],
  [
    "wait after a vote for another replica",
    "voter",
    all,
    "waived",
    "can't vote about this master before",
    ({ context, primary }) => Object.assign(primary, { votedFor: rival, votedMs: context.nowMs }),
  ],
  [
    "support voter lists",
    "voter",
    list,
    "binds",
    "it does not support voting by replicas",
    ({ sender }) => Object.assign(sender, { stance: undefined }),
  ],
  [
    "support voter lists",
    "voter",
    list,
    "waived",
    "it does not support voting by replicas",
    ({ state, sender }) => {
      state.state = "ok";
      Object.assign(sender, { stance: undefined, shownList: null });
    },
  ],
  [
    "have the newest voter list",
    "voter",
    list,
    "binds",
    "its list of voters is older than mine",
    ({ state, sender }) => Object.assign(sender, { shownList: { ...state.voterList, version: 1 } }),
  ],
  [
    "reach the offset of a rival voter",
    "voter",
    list,
    "waived",
    "its offset (100) < my offset (101)",
    ({ facts }) => facts.offset++,
  ],
  ["have durable data", "candidate", members, "waived", "noData", ({ core }) => core.onEmptied()],
  [
    "have durable data",
    "voter",
    members,
    "binds",
    "it has no durable data",
    ({ report }) => report(replica, { hasData: false }),
  ],
  [
    "have all confirmed writes",
    "candidate",
    members,
    "waived",
    "lag",
    ({ core, report }) => {
      core.hardState.members.ids = [a, replica];
      report(replica, { position: at(200) });
    },
  ],
  [
    "have all confirmed writes",
    "voter",
    members,
    "binds",
    "it lacks data that I have",
    ({ core }) => core.onLoaded(at(200)),
  ],
  [
    "have all confirmed writes",
    "voter",
    members,
    "binds",
    "too few members can vouch for its data",
    ({ core }) => core.onEmptied(),
  ],
  [
    "hold the shard's data before the first term",
    "candidate",
    members,
    "waived",
    "noData",
    ({ state, core }) => {
      core.hardState.heldTerm = 0;
      core.onEmptied();
      // In the other modes, "hold the shard's data" would object to this.
      if (state.durable !== null) state.heldData = "foreign";
    },
  ],
  [
    "yield to a replica with more data",
    "voter",
    members,
    "waived",
    "another replica has more data",
    ({ report }) => report(rival, { position: at(200) }),
  ],
  [
    "claim no slot that has a newer owner",
    "voter",
    all,
    "binds",
    "slot 0 epoch (3) > reqEpoch (2)",
    ({ primary }) => primary.configEpoch++,
  ],
];

function objectionOf({ context, sender, request }: Shard, side: string, isManual: boolean) {
  if (side === "candidate") return ownObjection(context, isManual);
  return voterObjection(context, sender, {
    ...request,
    messageFlags: isManual ? MessageFlag.forceAck : 0,
  });
}

test.each(table)(
  "%s: the %s checks it in %j (%s, %s)",
  (rule, side, modes, manual, reason, breakRule) => {
    for (const mode of all) {
      const shard = shardIn(mode);
      expect(shard.context.electorate.mode).toBe(mode);
      expect(objectionOf(shard, side, false)).toBeUndefined();
      breakRule(shard);
      const expected = modes.includes(mode)
        ? { rule, reason: expect.stringContaining(reason) }
        : undefined;
      expect(objectionOf(shard, side, false)).toEqual(expected);
      expect(objectionOf(shard, side, true)).toEqual(manual === "binds" ? expected : undefined);
    }
  },
);

test("the table has every check of every rule, in their order", () => {
  const checks = electionRules.flatMap((rule) =>
    ["candidate", "voter"].filter((side) => side in rule).map((side) => `${rule.name}: ${side}`),
  );
  expect([...new Set(table.map(([rule, side]) => `${rule}: ${side}`))]).toEqual(checks);
});
