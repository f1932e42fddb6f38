import { expect, test } from "bun:test";
import { migrationDownMsMin } from "../../../../src/base/limits.ts";
import { advanceMove, termForMove } from "../../../../src/cluster/durable/listed-slots.ts";
import { DurableMove } from "../../../../src/node/migration/durable-move.ts";
import {
  a,
  b,
  DurableView,
  high,
  low,
  primaryView,
  shardState,
  statusOf,
} from "../../../support/cluster/durable-view.ts";

const source = shardState(1, [b], high);

/** Returns the target's end of a migration, on a node that has not been elected yet. */
function target() {
  const view = new DurableView(shardState(0, [a], low), source);
  view.primary(a, low);
  view.primary(b, high);
  view.durable.shards.notePeer(b, statusOf(source, { start: 0 }), []);
  const queries = {
    get termForMove() {
      return termForMove(view.state);
    },
  };
  const cluster = {
    node: { clock: { steadyMs: () => view.nowMs } },
    core: { durable: view.durable, queries },
    durable: { requestCommit: () => 200, step: () => undefined },
  };
  const job = { operation: "IMPORT", sourceId: b, targetId: a, ranges: [[9000, 9009]] };
  const newMove = () => DurableMove.of(cluster as never, job as never);
  return { view, cluster, newMove, move: newMove() };
}

function begun() {
  const made = target();
  made.view.lead().commit();
  expect(made.move.begin()).toBe(true);
  return made;
}

test("a job calls for a leader, and gives up if its shard does not get ready", () => {
  const { view, move } = target();
  expect(move.begin()).toBe(false);
  expect(view.durable.calledUntilMs).toBeGreaterThan(view.nowMs);
  expect(move.propose()).toBe("The migration has not begun");
  view.nowMs += migrationDownMsMin + 1;
  expect(move.problem).toBe("This node's shard is not ready to confirm durable writes");
});

test("a job ends with its term, even if the same node leads the next one", () => {
  const { view, move } = begun();
  const { core } = view.durable;
  const isCommitted = move.awaitCommit();
  core.step({ ...primaryView, isPrimary: false });
  view.lead();
  core.onSynced({ term: 3, offset: 300 });
  view.lead();
  expect(core.commitOffset).toBe(300);
  expect(isCommitted()).toBe(false);
  expect(move.propose()).toBe("This node no longer leads its durable shard");
});

test("a job ends with the durable mode, and has no part in it afterwards", () => {
  const { cluster, move, newMove } = begun();
  cluster.core.durable = null;
  expect(move.problem).toBe("The site has left the durable mode");
  expect(newMove()).toBeUndefined();
});

test("the wait for a commit covers all that was executed", () => {
  const { view, move } = begun();
  const isCommitted = move.awaitCommit();
  const answers = [199, 200].map((offset) => {
    view.durable.core.onSynced({ term: 2, offset });
    return isCommitted();
  });
  expect(answers).toEqual([false, true]);
});

test("a hand-over needs a leader at the other end", () => {
  const { view, move } = begun();
  view.durable.shards.notePeer(b, statusOf(source), []);
  expect(move.propose()).toBe("The other node does not lead a durable shard");
  expect(view.durable.intent).toBeUndefined();
});

test("a hand-over is pending until the list shows no move any more", () => {
  const { view, move } = begun();
  const { context, durable } = view;
  expect(move.propose()).toBeUndefined();
  expect([move.isPending, move.isListed]).toEqual([true, false]);
  advanceMove(context, durable);
  expect([move.isPending, move.isListed]).toEqual([true, true]);
  expect(move.withCaveat("Lost")).toContain("may still move");
  view.lead().durable.core.changeHolding({ slots: low });
  expect(move.isPending).toBe(false);
});

test("a job withdraws only its own intent", () => {
  const { view, move, newMove } = begun();
  const later = newMove();
  move.propose();
  later.begin();
  later.propose();
  move.withdraw();
  expect(later.isPending).toBe(true);
  later.withdraw();
  expect(view.durable.intent).toBeUndefined();
});

test("a long job keeps calling for its shard", () => {
  const { view, move } = begun();
  view.nowMs += 60_000;
  move.renewCall();
  expect(view.durable.calledUntilMs).toBeGreaterThan(view.nowMs);
});

test("a job does not take another move in the list for its own", () => {
  const { view, move } = begun();
  move.propose();
  const other = { stage: "awaited", peer: 2, term: 1, version: 1, slots: "9000-9009" } as const;
  view.durable.core.changeHolding({ slots: low, move: other });
  expect(move.isListed).toBe(false);
});

test("a target that is meant to have a replica takes no slots without one", () => {
  const { view, move, newMove } = begun();
  view.durable.plan = { membersMin: 1, hasReplicas: true };
  expect(move.propose()).toContain("only one copy");
  const later = newMove();
  expect(later.begin()).toBe(false);
  view.nowMs += migrationDownMsMin + 1;
  expect(later.problem).toContain("only one copy");
});
