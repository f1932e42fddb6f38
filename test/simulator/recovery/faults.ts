/** What a failing disk or an operator does to the files of a stopped node. */
import type { Prng } from "../../../src/base/prng.ts";
import type { DataKind } from "../../../src/node/persistence/data-files.ts";
import { type FileCopy, rdbPath } from "./files.ts";
import type { RecoveryNode } from "./node.ts";

/** A copy of a running node's files. */
export interface Backup {
  readonly nodeId: string;
  readonly log: readonly FileCopy[];
  readonly rdb: string;
  readonly nodesFile: RecoveryNode["disk"];
  /** The term of the durable mode, or 0. */
  readonly term: number;
}

export function takeBackup({ id, data, disk, core }: RecoveryNode): Backup {
  return {
    nodeId: id,
    log: data.files.read("aof"),
    rdb: data.image(),
    nodesFile: disk,
    term: core.durable?.core.hardState.term ?? 0,
  };
}

export interface Target {
  readonly node: RecoveryNode;
  readonly backup: Backup;
  readonly prng: Prng;
  readonly wasShutDown: boolean;
  /** Its files have a write that another node lacks. */
  readonly isAhead: boolean;
}

export interface FileFault {
  readonly name: string;
  /** For a restore: the files whose data the operator wants. */
  readonly source?: DataKind;
  readonly isPossible?: (target: Target) => boolean;
  readonly apply: (target: Target) => void;
}

const increments = ({ node }: Target): FileCopy[] => node.data.files.read("aof").slice(2);

const hasLaterTerm = ({ node, backup }: Target): boolean =>
  (node.core.durable?.core.hardState.heldTerm ?? 0) > backup.term;

/** After a crash, nothing tells a durable copy that it has lost synced writes of its last term. The mode relies on syncs. */
const mayLoseEnd = ({ node, wasShutDown }: Target): boolean =>
  wasShutDown || node.core.durable === null;

/** Returns the writes that a checksum covers, with the position of their IDs. */
function checkedWrites(target: Target): { file: FileCopy; at: number; id: string }[] {
  const isCovered = ({ text }: FileCopy, at: number): boolean => {
    const rest = text.slice(at);
    if (target.node.core.durable !== null) return Number(/#SUM:(\d+):.*\r\n/.exec(rest)?.[1]) <= at;
    return Boolean(/#CHECK:\d+:(\w*):.*\r\n/.exec(rest)?.[1]);
  };
  return increments(target).flatMap((file) =>
    [...file.text.matchAll(/(?<=WRITE\r\n\$\d\r\n)\d+/g)]
      .filter((match) => isCovered(file, match.index))
      .map((match) => ({ file, at: match.index, id: match[0] })),
  );
}

function cut({ node, prng }: Target, file: FileCopy | undefined): void {
  if (file === undefined) return;
  const { path, text } = file;
  const length = prng.below(text.length + 1);
  // Only the last file loads if it ends inside a command.
  const end = prng.chance(0.7) ? Math.max(0, text.lastIndexOf("*", length)) : length;
  node.data.files.disk.damage(path, text.slice(0, end));
}

function cutBase(target: Target): void {
  cut(target, target.node.data.files.read("aof")[1]);
}

function emptyIncrements(target: Target): void {
  for (const { path } of increments(target)) target.node.data.files.disk.damage(path, "");
}

function copyIn({ data }: RecoveryNode, files: readonly FileCopy[]): void {
  data.files.retireAppendOnly();
  for (const { path, text } of files) data.files.disk.replaceNow(path, text);
}

export const damages: readonly FileFault[] = [
  {
    name: "the log loses its end",
    isPossible: mayLoseEnd,
    apply: (target) => cut(target, increments(target).at(-1)),
  },
  {
    name: "the base file loses its end",
    apply: cutBase,
  },
  {
    name: "the incremental files are emptied",
    apply: emptyIncrements,
  },
  {
    name: "the base file loses its end, and the incremental files are emptied",
    apply: (target) => {
      cutBase(target);
      emptyIncrements(target);
    },
  },
  {
    name: "a byte of a write changes",
    isPossible: (target) => checkedWrites(target).length > 0,
    apply: (target) => {
      const { file, at } = target.prng.pick(checkedWrites(target));
      const text = `${file.text.slice(0, at)}x${file.text.slice(at + 1)}`;
      target.node.data.files.disk.damage(file.path, text);
    },
  },
  {
    name: "a command fails in the load",
    // Outside the durable mode, such a node yields only to one that has its last write.
    isPossible: (target) =>
      (!target.isAhead || target.node.core.durable !== null) && checkedWrites(target).length > 0,
    apply: (target) => {
      target.node.data.failingWrite = target.prng.pick(checkedWrites(target)).id;
    },
  },
  {
    name: "the whole log is lost",
    apply: ({ node: { data } }) => {
      for (const { path } of data.files.read("aof")) data.files.disk.remove(path);
    },
  },
  {
    name: "the log falls back to an old state",
    isPossible: (target) => !target.wasShutDown && (mayLoseEnd(target) || hasLaterTerm(target)),
    apply: ({ node, backup }) => copyIn(node, backup.log),
  },
  {
    name: "the whole disk falls back to an old state",
    // The durable mode requires an operator to empty such a disk.
    isPossible: ({ node }) => node.core.durable === null,
    apply: ({ node, backup }) => {
      copyIn(node, backup.log);
      node.revertNodesFile(backup.nodesFile);
    },
  },
  {
    name: "nodes.conf falls back to an old term",
    isPossible: hasLaterTerm,
    apply: ({ node, backup }) => node.revertNodesFile(backup.nodesFile),
  },
];

export const restores: readonly FileFault[] = [
  {
    name: "an old log is restored",
    source: "aof",
    apply: ({ node, backup }) => copyIn(node, backup.log),
  },
  {
    name: "the same log is restored",
    source: "aof",
    apply: ({ node }) => copyIn(node, node.data.files.read("aof")),
  },
  {
    name: "an RDB file is restored",
    source: "rdb",
    isPossible: ({ node, backup }) => node.data.files.read("rdb")[0]?.text !== backup.rdb,
    apply: ({ node, backup }) => node.data.files.disk.replaceNow(rdbPath, backup.rdb),
  },
  {
    name: "the same RDB file is restored in place of the log",
    source: "rdb",
    isPossible: ({ node }) => node.data.files.disk.exists(rdbPath),
    apply: ({ node }) => copyIn(node, node.data.files.read("rdb")),
  },
];
