import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { atollVersion } from "../../../src/base/version.ts";
import { serveControl } from "../../../src/box/control-socket.ts";
import { healthProblem } from "../../../src/box/health.ts";

const own = { isOwn: true, absent: [] };
const absent = [{ port: 7001, reason: "down" }];

test.each([
  ["waits for its site", { boxes: [] }, undefined],
  ["has lost another box", { boxes: [{ silence: "does not answer", absent }, own] }, undefined],
  ["has lost a node", { boxes: [{ ...own, absent }] }, "the node on port 7001 is down"],
  ["stops", { phase: "stopping", boxes: [own] }, "the box is stopping"],
])("the health of a box that %s", async (_, state, problem) => {
  const directory = mkdtempSync(join(tmpdir(), "atoll-health-"));
  const close = await serveControl(directory, async () => ({
    state: { version: atollVersion, phase: "running", ...state },
  }));
  const running = await healthProblem(directory);
  close();
  const stopped = await healthProblem(directory);
  rmSync(directory, { recursive: true });
  expect([running, stopped]).toEqual([problem, `the box in ${directory} is not running`]);
});
