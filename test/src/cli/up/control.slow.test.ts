/** `atoll down` signals only processes that it knows to be those of the directory. */

import { afterEach, beforeEach, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { attempt } from "../../../../src/base/attempt.ts";
import { missingNeed, unless } from "../../../support/run/needs.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { outputOf, runProgram } from "../../../support/run/programs.ts";
import { atollCommand, until } from "../../../support/servers/server.ts";

const inContainer = ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"];
const testWithContainer = unless(
  missingNeed({ probe: { command: [...inContainer, "true"], what: "PID namespaces" } }),
  test,
);

let directory: string;
let port: number;
let children: Bun.Subprocess[];
const command = (name, ...words) => [...atollCommand(), name, "--dir", directory, ...words];
const up = (...words) =>
  command(
    "up",
    "--shards",
    "1",
    "--replicas",
    "0",
    "--port",
    `${port}`,
    "--dashboard-port",
    "0",
    ...words,
  );

/** The nodes may be ready before `atoll up` has noticed. Stopped then, it exits with 130. */
function untilUp() {
  const record = () =>
    attempt(() => JSON.parse(readFileSync(join(directory, "atoll-up.json"), "utf8")));
  return until(() => record()?.formed === true, 30_000);
}

function start(words, cwd = "/") {
  children.push(Bun.spawn(words, { cwd, stdio: ["pipe", "pipe", "ignore"] }));
  return children.at(-1);
}

/** A process that has had a signal does not answer. */
async function expectAlive(cat) {
  cat.stdin.write("here");
  cat.stdin.end();
  expect(await cat.stdout.text()).toBe("here");
}

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "atoll-down-"));
  port = freePorts(1);
  children = [];
});

afterEach(async () => {
  await runProgram(command("down"));
  for (const child of children) child.kill("SIGKILL");
  rmSync(directory, { recursive: true });
});

test("a stranger with a node's number and directory gets no signal", async () => {
  await outputOf(up("--detach"));
  await outputOf(command("down"));
  const home = join(directory, `${port}`);
  const stranger = start(["cat"], home);
  writeFileSync(join(home, "atoll.pid"), `${stranger.pid}\n`);
  expect(await outputOf(command("down"))).toBe("No node is running.");
  await expectAlive(stranger);
});

testWithContainer(
  "from the host, it stops an atoll up in a container, and not the process with that number",
  async () => {
    const stranger = start(["cat"]);
    // The next process in the container gets the stranger's number.
    const script = `echo ${stranger.pid - 1} > /proc/sys/kernel/ns_last_pid; "$@"; exit $?`;
    const container = start([...inContainer, "sh", "-c", script, "sh", ...up()]);
    await untilUp();
    expect(readFileSync(join(directory, "atoll-up.lock"), "utf8")).toBe(`${stranger.pid}\n`);
    await outputOf(command("down"));
    expect(await container.exited).toBe(0);
    await expectAlive(stranger);
  },
);

testWithContainer("from a container, it says that atoll up runs elsewhere", async () => {
  start(up());
  await untilUp();
  const { code, errors } = await runProgram([...inContainer, ...command("down")]);
  expect([code, errors]).toEqual([1, expect.stringContaining("runs in another container")]);
  await outputOf(command("status"));
});

test("status names a wrong or missing password, and does not call the cluster down", async () => {
  const withPassword = (password, words) => ["env", `REDISCLI_AUTH=${password}`, ...words];
  await outputOf(withPassword("right", up("--detach", "--", "--requirepass", "right")));
  try {
    for (const [words, problem] of [
      [withPassword("wrong", command("status")), "refuses the password of REDISCLI_AUTH"],
      [command("status"), "needs a password; set REDISCLI_AUTH"],
    ]) {
      const { code, output } = await runProgram(words);
      expect(output).toContain(`\nstate unknown: a node ${problem}\n`);
      expect(output).toMatch(/\nat risk: Cannot ask .* with REDISCLI_AUTH\.\n$/);
      expect(code).toBe(1);
    }
  } finally {
    await outputOf(withPassword("right", command("down")));
  }
});

test("atoll status shows an uplink and hidden samples, and does not fail for them", async () => {
  start(up());
  await untilUp();
  expect(await outputOf(command("status"))).not.toContain("Uplink");
  const report = "UPLINK REPORT state offline reason refused keys 2 lost 5".split(" ");
  await outputOf([...atollCommand(), "cli", "-e", "-p", `${port}`, ...report]);
  expect(await outputOf(command("status"))).toMatch(
    /^Uplink: offline for .*: refused; 2 keys; 5 lost before being sent\.$/m,
  );
  for (const line of ["TS.ADD k 1 1", "TS.ADD k 99 1", "TS.ALTER k RETENTION 5"])
    await outputOf([...atollCommand(), "cli", "-c", "-e", "-p", `${port}`, ...line.split(" ")]);
  expect(await outputOf(command("status"))).toMatch(/port \d+ hides samples .* RETENTION 0$/m);
  await outputOf(command("down"));
});
