import { expect, mock, test } from "bun:test";
import { ToolRunner } from "../../../../src/io/process/tool-runner.ts";

function newJob() {
  return { reportBytesMax: 20, logLineBytesMax: 4, onReport: mock(), onLog: mock(), onEnd: mock() };
}

test("only the newest tool's reports and end are passed on, within their bounds", async () => {
  const tools = [];
  const runner = new ToolRunner((start) => {
    tools.push({ ...start, ended: Promise.resolve(3), signal: mock() });
    return tools.at(-1);
  });
  const replaced = newJob();
  const job = newJob();
  runner.start(replaced);
  runner.start(job);
  for (const tool of tools) tool.onOutput(`no JSON\nnull\n["${"x".repeat(20)}"]\n{"ok":true}\n`);
  tools[1].onErrorOutput("long line\n");
  await tools[1].ended;
  expect(tools[0].signal.mock.calls).toEqual([["SIGKILL"]]);
  expect(replaced.onReport).not.toHaveBeenCalled();
  expect(replaced.onEnd).not.toHaveBeenCalled();
  expect(job.onReport.mock.calls).toEqual([[{ ok: true }]]);
  expect(job.onLog.mock.calls).toEqual([["long"]]);
  expect(job.onEnd.mock.calls).toEqual([[{ kind: "exited", code: 3 }]]);
});

test("a tool that cannot start ends with the system's reason", () => {
  const job = newJob();
  const runner = new ToolRunner(() => {
    throw new Error("no memory");
  });
  runner.start(job);
  expect(job.onEnd.mock.calls).toEqual([[{ kind: "unstarted", reason: "no memory" }]]);
});
