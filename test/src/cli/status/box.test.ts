/** `atoll status` on a box whose control socket is played by the test. */
import { expect, test } from "bun:test";
import { serveControl } from "../../../../src/box/control-socket.ts";
import { boxStatus } from "../../../../src/cli/status/box.ts";
import { folders } from "../../../support/site/box-folder.ts";

const newFolder = folders();

test.each([
  [true, "Durable writes   not confirming: no primary in durable mode answers"],
  [false, "Durable writes   off, so"],
])("while no node answers, the site's record tells the mode: %p", async (isDurable, line) => {
  const directory = newFolder();
  const state = {
    pid: 1,
    version: "1.0.0",
    phase: "running",
    outlook: { state: "waiting", text: "no node answers" },
    health: { level: "down", reason: "no node answers", causes: [] },
    boxes: [{ name: "a:7000", isOwn: true, nodes: [], absent: [] }],
    advice: [],
    dashboard: [],
    protection: [],
    isDurable,
  };
  const close = await serveControl(directory, async () => ({ state }));
  const { lines } = await boxStatus(directory, { strict: false, json: false }).finally(close);
  expect(lines.join("\n")).toContain(line);
});
