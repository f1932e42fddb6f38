/** Reports for the tests of the links between boxes. */
import type { BoxReport } from "../../../../src/keeper/report.ts";

const id = "a".repeat(32);
const name = "box-1.example:7000";

/** Has every field. */
export function fullReport(changes = {}): BoxReport {
  const shape = { shards: 3, replicas: 1 };
  return {
    id,
    runId: "b".repeat(32),
    name,
    port: 7000,
    isWitness: false,
    list: [name, "[2001:db8::1]:7000"],
    shape,
    proposal: "c".repeat(32),
    site: {
      id: "c".repeat(32),
      shape,
      seats: [{ name, isWitness: false }],
      members: [
        { id, name, joinedAs: name, generation: 0, isWitness: false, version: 1, state: "member" },
      ],
      wasWhole: true,
      abandoned: ["d".repeat(40)],
    },
    nodes: [
      {
        id: "e".repeat(40),
        port: 7000,
        isOk: true,
        isSynchronized: false,
        hasKeys: true,
        isMoving: false,
        usedBytes: 2 ** 33,
        limitBytes: Number.POSITIVE_INFINITY,
        evicts: false,
        isPaused: false,
        primaryId: "f".repeat(40),
        slots: [{ first: 0, last: 5460 }],
        hasOpenSlots: false,
        unowned: [{ first: 16_383, last: 16_383 }],
        layout: 2 ** 32 - 1,
      },
    ],
    absent: [{ port: 7001, reason: "loading" }],
    freeBytes: 2 ** 34,
    ownerIds: ["f".repeat(40)],
    reachedIds: ["f".repeat(40)],
    nodeTimeoutMs: 5000,
    hasOwnPassword: false,
    wantsRestart: false,
    wantsTurn: true,
    backs: "b".repeat(32),
    doing: "moving 100 slots",
    problem: "the disk of /données is full",
    ...changes,
  };
}
