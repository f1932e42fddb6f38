import { expect, spyOn, test } from "bun:test";
import { GarbageWatch } from "../../../../src/io/process/garbage-collection.ts";

test("garbage is collected after each 5000 connections", () => {
  using collect = spyOn(Bun, "gc").mockImplementation(() => undefined);
  let connections = 0;
  const watch = new GarbageWatch(() => connections);
  const collections = [4999, 5000, 5000, 9999, 10_000].map((count) => {
    connections = count;
    watch.check();
    return collect.mock.calls.length;
  });
  expect(collections).toEqual([0, 1, 1, 1, 2]);
});

test("young objects are collected after each 8 MB of short-lived garbage", () => {
  let [bytes, count] = [0, 0];
  const watch = new GarbageWatch(
    () => 0,
    () => bytes,
    () => count++,
  );
  const collections = [7, 8, 15, 16].map((megabytes) => {
    bytes = megabytes * 1024 * 1024;
    watch.check();
    return count;
  });
  expect(collections).toEqual([0, 1, 1, 2]);
});
