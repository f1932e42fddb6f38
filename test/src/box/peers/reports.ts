/** Reports for the tests of the links between boxes. */
import { previousRelease } from "../../../../src/base/version.ts";
import type { BoxReport } from "../../../../src/keeper/report.ts";
import { statusOf } from "../../../support/tools/uplink-status.ts";

const id = "a".repeat(32);
const version = { number: 0, runId: "" };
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
    databases: 1,
    wantsDurable: false,
    applicants: [],
    shared: { promised: version, version },
    nodeCountMax: 10,
    ownSettings: [],
    sentinelName: "",
    proposal: "c".repeat(32),
    site: {
      id: "c".repeat(32),
      shape,
      isEncrypted: true,
      seats: [{ name, isWitness: false }],
      members: [
        {
          id,
          name,
          joinedAs: name,
          generation: 0,
          isWitness: false,
          version: 1,
          state: "member",
          voterId: id,
        },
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
        offset: 2 ** 40,
        isTransferring: true,
        isBarred: true,
        site: {
          hasVote: true,
          voterCount: 3,
          keepsVoters: false,
          currentIds: [id],
          refusal: "disk",
        },
        digests: { "its users": "1a2b" },
      },
    ],
    absent: [
      {
        port: 7001,
        reason: "loading",
        problem: "died",
        damage: { reason: "zeros", command: "atoll check-aof" },
      },
    ],
    freeBytes: 2 ** 34,
    ownerIds: ["f".repeat(40)],
    reachedIds: ["f".repeat(40)],
    suspectedIds: [id],
    silentIds: [id],
    doubtedIds: [id],
    isStale: true,
    level: "at-risk",
    diskTrouble: "has a full disk",
    clockTrouble: "has a clock that is not set",
    clock: { wallMs: 1.5, siteMs: 2.5 },
    release: `${previousRelease}, commit 1a2b3c4d`,
    nodeTimeoutMs: 5000,
    hasOwnPassword: false,
    uplink: { term: 1, standing: statusOf("offline", { reason: "refused" }) },
    hasHeartbeats: true,
    wantsRestart: false,
    wantsTurn: true,
    backs: "b".repeat(32),
    doing: "moving 100 slots",
    problem: "the disk of /données is full",
    ...changes,
  };
}
