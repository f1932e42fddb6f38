import { expect, test } from "bun:test";
import { closeSync, openSync } from "node:fs";
import { descriptorTargets } from "../../../../src/io/process/open-files.ts";

test("open descriptors are listed with their files", () => {
  const opened = Array.from({ length: 50 }, () => openSync("/dev/zero", "r"));
  const last = opened.at(-1) as number;
  expect(descriptorTargets().get(last)).toBe("/dev/zero");
  for (const descriptor of opened) closeSync(descriptor);
  expect(descriptorTargets().get(last)).not.toBe("/dev/zero");
});
