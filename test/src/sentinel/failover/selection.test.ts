import { expect, test } from "bun:test";
import { selectReplica } from "../../../../src/sentinel/failover/selection.ts";
import { settled } from "../../../support/sentinel/core.ts";
import { failure } from "../../../support/sentinel/core-fakes.ts";

const unlinked = (seconds: number) => ({
  master_link_status: "down",
  master_link_down_since_seconds: seconds,
});

function chosen(firstInfo: object, secondInfo: object): string | undefined {
  const { rig, group, first, second } = settled();
  Object.assign(first.info, firstInfo);
  Object.assign(second.info, secondInfo);
  for (const replica of rig.replicas) rig.drop(replica);
  rig.pass(200);
  return selectReplica(rig.context, group)?.address.host;
}

test.each([
  ["the lower priority, before the offset", { slave_repl_offset: 900 }, { slave_priority: 99 }],
  ["the greater offset, before the run ID", {}, { slave_repl_offset: 101 }],
  ["the smaller run ID", {}, { run_id: "a" }],
  [
    "one that a leader has promoted",
    { slave_priority: 1 },
    { role: "master", master_replid2: "first" },
  ],
  ["a replica, before a primary of another history", { role: "master" }, { slave_priority: 200 }],
  [
    "one with data, before one that has restarted empty",
    { ...unlinked(-1), db0: undefined, slave_priority: 1 },
    {},
  ],
])("%s wins", (_, firstInfo, secondInfo) => {
  expect(chosen({}, {})).toBe("10.0.0.2");
  expect(chosen(firstInfo, secondInfo)).toBe("10.0.0.3");
});

test.each([
  ["with priority 0", { slave_priority: 0 }],
  ["that loads", { loading: 1 }],
  ["that is the primary itself", { run_id: "run-10.0.0.1" }],
  ["without a link for over ten times down-after", unlinked(31)],
  ["that has the data of a foreign primary", { master_host: "10.9.9.9", master_replid: "foreign" }],
])("a replica %s is never chosen", (_, info) => {
  expect(chosen(info, { slave_priority: 0 })).toBeUndefined();
});

test.each([
  ["without a link for ten times down-after", unlinked(30)],
  ["that has restarted, and had no link since", unlinked(-1)],
  ["that knows the primary by another address", { master_host: "10.9.9.9" }],
  ["that is not announced", { replica_announced: 0 }],
])("a replica %s may be chosen", (_, info) => {
  expect(chosen(info, { slave_priority: 0 })).toBe("10.0.0.2");
});

test("the time since the primary's failure is not held against a replica", () => {
  const { rig, group, primary, first } = settled({ replicas: 1 });
  primary.health = "dead";
  Object.assign(first.info, unlinked(60));
  rig.pass(30_000);
  expect(selectReplica(rig.context, group)).toBeUndefined();
  rig.pass(5000);
  expect(selectReplica(rig.context, group)).toBe(group.replicas[0]!);
});

test.each([
  ["has no connection", "", 10, 3000],
  ["is down", "PING", 4500, 3000],
  ["has not answered PING for five seconds", "PING", 5100, 30_000],
  ["has not answered INFO for thirty seconds", "INFO", 30_000, 3000],
])("a replica that %s is not chosen", (_, command, durationMs, downAfterMs) => {
  const { rig, group, first } = settled({ downAfterMs });
  if (command === "") first.health = "dead";
  else first.replies[command] = failure("ERR no");
  rig.pass(durationMs);
  expect(selectReplica(rig.context, group)?.address.host).toBe("10.0.0.3");
});
