/** Tests how nodes.conf is written: the number of new files, and the contents after a crash. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import type { ClusterConfig } from "../../../../src/cluster/file/nodes-conf.ts";
import { emptySlots, slotRangesText } from "../../../../src/cluster/slots/slot-bitmap.ts";
import { ClusterFile } from "../../../../src/io/files/cluster-file.ts";
import { a, me, record, slotsOf } from "../../../support/cluster/core.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-cluster-file-"));
const path = join(directory, "nodes.conf");
let file = new ClusterFile(path);
const inode = (): number => statSync(path).ino;

beforeEach(() => {
  mkdirSync(directory, { recursive: true });
  file = new ClusterFile(path);
});

afterEach(() => {
  file.close();
  rmSync(directory, { recursive: true });
});

function withSlots(...slots: number[]): ClusterConfig {
  const own = slotsOf(...slots.map((slot) => [slot, slot] as const));
  const flags = NodeFlag.myself | NodeFlag.primary;
  return { nodes: [record(me, { flags, slots: own })], currentEpoch: 0, lastVoteEpoch: 0 };
}

/** Returns the slots that a restarted node would load. */
function loaded(): string {
  const again = new ClusterFile(path);
  file.close();
  const opened = again.open();
  again.close();
  file.open();
  if ("failure" in opened) return opened.failure;
  return slotRangesText(opened.config?.nodes[0]?.slots ?? emptySlots());
}

test("a text that fits is written in place; a longer one replaces the file", () => {
  file.open();
  expect(file.save(withSlots(1, 3, 5, 7), true)).toBeUndefined();
  const short = inode();
  // The disk could have the new text with the old length.
  expect(file.save(withSlots(1, 3, 5, 7, 9, 11), true)).toBeUndefined();
  const first = inode();
  expect(first).not.toBe(short);
  for (const slots of [[1], [1, 3, 5, 7, 9, 11], [1, 3]]) {
    expect(file.save(withSlots(...slots), false)).toBeUndefined();
    expect(loaded()).toBe(slots.join(" "));
  }
  expect(inode()).toBe(first);
  // Another program has appended to the file.
  appendFileSync(path, `${a} 127.0.0.1:1@2 master - 0 0 0 connected 9`);
  expect(file.save(withSlots(5), false)).toBeUndefined();
  expect(loaded()).toBe("5");
  expect(inode()).toBe(first);
  expect(file.save(withSlots(6), true)).toBeUndefined();
  expect([loaded(), inode()]).toEqual(["6", first]);
  // If more than one block changed, a crash could leave a mixture of old and new ones.
  const second = inode();
  const many = Array.from({ length: 1500 }, (_, i) => i * 2);
  expect(file.save(withSlots(...many), false)).toBeUndefined();
  expect(loaded()).toBe(many.join(" "));
  expect(inode()).not.toBe(second);
});

test("a long file that was not on disk when the machine stopped: the last version on disk is used", () => {
  const many = (first: number): number[] => Array.from({ length: 1500 }, (_, i) => first + i * 2);
  file.open();
  expect(file.save(withSlots(...many(0)), true)).toBeUndefined();
  expect(file.save(withSlots(...many(1)), false)).toBeUndefined();
  expect(file.save(withSlots(...many(3)), false)).toBeUndefined();
  const newest = readFileSync(path);
  // Nothing of the new file has reached the disk, or only its beginning.
  for (const length of [0, 4096]) {
    copyFileSync(`${path}.synced`, join(directory, "kept"));
    writeFileSync(path, newest.subarray(0, length));
    expect(loaded()).toBe(many(0).join(" "));
    expect(existsSync(`${path}.synced`)).toBe(false);
    copyFileSync(join(directory, "kept"), `${path}.synced`);
  }
  // The process has ended, but not the machine.
  writeFileSync(path, newest);
  expect(loaded()).toBe(many(3).join(" "));
  expect(existsSync(`${path}.synced`)).toBe(false);
});
