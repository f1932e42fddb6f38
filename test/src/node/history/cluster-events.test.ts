import { expect, test } from "bun:test";
import { joinsQuietMs } from "../../../../src/base/limits.ts";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { ClusterEvents } from "../../../../src/node/history/cluster-events.ts";
import { EventLog } from "../../../../src/node/history/event-log.ts";
import {
  a,
  b,
  me,
  record,
  replica,
  rival,
  slotsOf,
  threePrimaries,
} from "../../../support/cluster/core.ts";
import { eventLines, steppedClock } from "../../../support/servers/history.ts";

const { primary, fail, pfail } = NodeFlag;
const promoted = { flags: primary, primaryId: "" };

function rig(config = threePrimaries()) {
  const clock = steppedClock();
  const log = new EventLog(clock);
  const nodes = new Map(config.nodes.map((each) => [each.id, each]));
  const queries = { connectionCount: 0, config: () => ({ ...config, nodes: [...nodes.values()] }) };
  const events = new ClusterEvents(log, queries);
  /** Changes records; null removes one. */
  const change = (changes: Record<string, object | null>) => {
    for (const [id, fields] of Object.entries(changes)) {
      if (fields === null) nodes.delete(id);
      else nodes.set(id, { ...(nodes.get(id) ?? record(id, {})), ...fields });
    }
    events.onChanged();
    clock.now += 100;
    events.cron(clock.now);
  };
  const lines = () =>
    eventLines(log.list().events)
      .slice(1)
      .map((line) => line.replaceAll("10.0.0.1:", ""));
  return { clock, change, lines };
}

test("a failure, the failover and the return; a suspicion is none", () => {
  const { change, lines } = rig();
  change({ [a]: { flags: primary | pfail } });
  expect(lines()).toEqual([]);
  change({ [a]: { flags: primary | fail } });
  change({ [a]: { slots: slotsOf() }, [replica]: { ...promoted, slots: slotsOf([100, 199]) } });
  change({ [a]: { flags: NodeFlag.replica, primaryId: replica }, [rival]: { primaryId: replica } });
  expect(lines()).toEqual(["failure 7001", "failover 7003 7001", "return 7001"]);
});

test("a failover whose parts arrive one by one is one event, and later slots are moved ones", () => {
  const { change, lines } = rig();
  change({ [replica]: promoted });
  change({ [a]: { flags: NodeFlag.replica, primaryId: replica, slots: slotsOf() } });
  change({ [replica]: { slots: slotsOf([100, 199]) } });
  change({ [me]: { slots: slotsOf() }, [replica]: { slots: slotsOf([0, 199]) } });
  expect(lines()).toEqual(["failover 7003 7001", "slots 7003 me 100"]);
});

test("slots that move one by one are one event; those that come back to their owner are none", () => {
  const { change, lines } = rig();
  for (let slot = 100; slot < 110; slot++)
    change({ [me]: { slots: slotsOf([0, slot]) }, [a]: { slots: slotsOf([slot + 1, 199]) } });
  change({ [b]: { slots: slotsOf([300, 16_383]) } });
  change({ [b]: { slots: slotsOf([200, 16_383]) } });
  expect(lines()).toEqual(["slots me 7001 10"]);
});

test("forming a cluster makes no events; a later node does", () => {
  const { nodes, ...rest } = threePrimaries();
  const { clock, change, lines } = rig({ ...rest, nodes: nodes.slice(0, 1) });
  for (const node of nodes.slice(1)) {
    clock.now += joinsQuietMs / 2;
    change({ [node.id]: node });
  }
  clock.now += joinsQuietMs;
  change({ new: { ip: "::1", port: 7009 } });
  change({ new: { ip: "", port: 0 } });
  change({ new: null });
  expect(lines()).toEqual(["join [::1]:7009", "leave [::1]:7009"]);
});

test("a node that is reset has left, not all others", () => {
  const { change, lines } = rig();
  change({ [a]: null, [b]: null, [replica]: null, [rival]: null });
  expect(lines()).toEqual(["leave me"]);
});
