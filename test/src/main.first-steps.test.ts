/** What a new user types: program names, requests for help, and typing errors. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { closestName } from "../../src/base/text/spelling.ts";
import { toolNames } from "../../src/base/tools/tool-names.ts";
import { commands } from "../../src/cli/cluster/commands.ts";
import { commandHelp } from "../../src/cli/cluster/help.ts";
import { runAtollAs } from "../support/clients/clients.ts";
import { useExecutable } from "../support/cluster/cluster.ts";
import { firstOf } from "../support/run/effort.ts";
import { freePorts } from "../support/run/ports.ts";
import { startServer, until } from "../support/servers/server.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-first-"));
let executable: string;
beforeAll(async () => {
  executable = await useExecutable();
}, 120_000);
afterAll(() => rmSync(directory, { recursive: true }));

const atoll = (line: string) => runAtollAs("atoll", line.split(" "));

/** Runs a line of the shell, in which `$0` is the executable. */
function shell(line: string, env: Record<string, string> = {}): { code: number; text: string } {
  const run = Bun.spawnSync(["sh", "-c", line, executable], {
    cwd: directory,
    env: { ...process.env, ...env },
  });
  return { code: run.exitCode, text: `${run.stdout}${run.stderr}` };
}

describe("help", () => {
  const names = ["server", ...toolNames.filter((name) => name !== "help")];

  test("the overview names each subcommand", async () => {
    const { output } = await atoll("help");
    for (const name of names) expect(output).toMatch(new RegExp(`^  ${name} +\\w`, "m"));
    expect(output).toContain("\n  status HOST:PORT ");
    expect((await atoll("--help")).output).toBe(output);
  });

  test.each([...firstOf(3, names), "cluster reshard", "cluster call"])("for %s", async (name) => {
    const runs = await Promise.all([`help ${name}`, `${name} --help`, `${name} -h`].map(atoll));
    expect(runs[0]!.output).toMatch(new RegExp(`^usage: atoll ${name}\\s`, "im"));
    for (const run of runs) expect(run).toEqual({ code: 0, output: runs[0]!.output, errors: "" });
  });

  test("each command of cluster and each of its options is described", async () => {
    const { output } = await atoll("cluster --help");
    for (const [name, command] of Object.entries(commands)) {
      expect(output).toContain(command.about);
      expect(commandHelp(name, command)).not.toMatch(/^ {2}--\S+ +$/m);
    }
  });

  test("create-cluster clean with an option does not clean", () => {
    writeFileSync(join(directory, "1.log"), "");
    const codes = ["--help", "--dry-run"].map(
      (word) => shell(`"$0" create-cluster clean ${word}`).code,
    );
    expect([...codes, existsSync(join(directory, "1.log"))]).toEqual([0, 1, true]);
  });
});

test("the closest name", () => {
  const names = ["status", "up", "rebalance", "--host", "-h", "check-rdb", "check-aof"];
  const words = ["stauts", "UP", "rebal", "-host", "-x", "check", "frobnicate"];
  expect(words.map((word) => closestName(word, names) ?? "")).toEqual([
    "status",
    "up",
    "rebalance",
    "--host",
    "",
    "",
    "",
  ]);
});

const mistakes = [
  ["stauts", "Did you mean 'atoll status'?"],
  ["help stauts", "Did you mean 'atoll status'?"],
  ["reshard", "Did you mean 'atoll cluster reshard'?"],
  ["-h example.invalid ping", "-h is an option of the client"],
  ["cluster crate", "Did you mean 'create'?"],
  ["cluster help crate", "Did you mean 'create'?"],
  ["cluster create a:1 b:1 --replcas 1", "unknown option --replcas. Did you mean '--replicas'?"],
  ["cluster create a:1 b:1 --replicas", "--replicas needs a value"],
  ["cluster rebalance a:1 --threshold x", "--threshold needs a number"],
  ["cluster del-node a:1", "Usage: atoll cluster del-node host:port node_id"],
  ["cli --cluster crate", "Did you mean 'create'?"],
  ["cli --cluster create a:1 b:1 --replicas 1", "Did you mean '--cluster-replicas'?"],
  ["cli --bigkyes", "Did you mean '--bigkeys'?"],
  ["cli --user=ann ping", "Put a space before the value"],
  ["cli -p x ping", "-p needs a number"],
  ["cli -p 1 help hgetal", "Did you mean 'HGETALL'?"],
  ["cli --vset-recall key", "no vector sets"],
  ["up --detahc", "Did you mean '--detach'?"],
  ["up --maxmemory 1gb", 'Options for the servers follow "--".'],
  ["status --dri x", "Did you mean '--dir'?"],
  ["down --dir", "--dir needs a value"],
  ["ping --prot 1", "Did you mean '--port'?"],
  ["benchmark -t gte", "Did you mean 'get'?"],
  ["check-rdb --fix x", "Unknown option '--fix'"],
  ["check-aof --fxi x", "Did you mean '--fix'?"],
  ["create-cluster strat", "Did you mean 'start'?"],
  ["consistency-test a:1 -x", "unknown option -x"],
];

test.each(firstOf(8, mistakes))("atoll %s fails with advice", async (line, advice) => {
  expect(await atoll(line)).toMatchObject({ code: 1, errors: expect.stringContaining(advice) });
});

test.each([
  ["valkey-server", "Redis server v="],
  ["valkey-cli", "redis-cli "],
  ["valkey-benchmark", "redis-benchmark "],
  ["valkey-check-rdb", "redis-check-rdb "],
  ["valkey-check-aof", "redis-check-aof "],
  ["valkey-sentinel", "Redis server v="],
])("%s is a link's name and a subcommand", async (name, start) => {
  const runs = [await runAtollAs(name, ["--version"]), await atoll(`${name} --version`)];
  for (const { output, errors } of runs) expect(output + errors).toStartWith(start);
});

test("atoll up prints few lines and commands that work, and status says why a node is silent", async () => {
  const port = freePorts(3);
  const place = `--dir "${directory}/Ann's \\$data"`;
  const env = { REDISCLI_AUTH: "secret" };
  // The usual ports of the dashboard would be among those that outgoing connections take.
  const ports = `--port ${port} --dashboard-port ${freePorts(3)}`;
  const { text } = shell(
    `"$0" up -d --nodes 3 --replicas 0 ${ports} ${place} -- --requirepass secret`,
  );
  const suggested = (label: string): string =>
    new RegExp(`^${label} +(.*)`, "m").exec(text)?.[1] ?? "false";
  try {
    expect(text.trim().split("\n")).toHaveLength(9);
    expect(suggested("Dashboard")).toStartWith("http://127.0.0.1:");
    expect(shell(`echo secret | ${suggested("Connect with")} set key value`).text).toBe("OK\n");
    const status = suggested("Show the nodes");
    expect(shell(status, env)).toMatchObject({ code: 0 });
    expect(shell(status).text).toContain("needs a password; set REDISCLI_AUTH");
    expect(shell(status, { VALKEYCLI_AUTH: "wrong" }).text).toContain("refuses the password");
    const pid = Number(
      readFileSync(join(directory, "Ann's $data", String(port), "atoll.pid"), "utf8"),
    );
    process.kill(pid, "SIGSTOP");
    const frozen = shell(status, env).text;
    process.kill(pid, "SIGCONT");
    expect(frozen).toContain(`process ${pid} is suspended; kill -CONT ${pid} lets it continue\n`);
  } finally {
    expect(shell(`"$0" down ${place}`)).toMatchObject({ code: 0 });
  }
});

test("in a deleted directory, all works that does not need it", async () => {
  const enter = 'mkdir "$1" && cd "$1" && rmdir "$1" && shift && exec "$@"';
  const wrapper = ["sh", "-c", enter, "sh", join(directory, "gone")];
  const run = (line: string) => shell(`sh -c '${enter}' sh "$PWD/gone" "$0" ${line}`);
  const server = await startServer({ wrapper });
  try {
    expect(run(`cli -p ${server.port} save`)).toEqual({ code: 0, text: "OK\n" });
    await until(() => existsSync(join(server.directory, "dump.rdb")));
    for (const line of ["up", "status", "create-cluster clean", `server --port ${server.port}`]) {
      expect(run(line)).toEqual({
        code: 1,
        text: expect.stringContaining("directory was deleted"),
      });
    }
  } finally {
    await server.stop();
  }
});
