/** Real boxes on this machine, through the commands that a user has. */
import { afterAll, describe, expect, test } from "bun:test";
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { boxLogBytesMax } from "../../../src/base/limits.ts";
import { missingMount, mountDisk, remount, unmount } from "../../support/faults/small-disk.ts";
import { isSoak } from "../../support/run/effort.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { unless } from "../../support/run/needs.ts";
import { BUS_PORT_OFFSET, freePorts } from "../../support/run/ports.ts";
import { runProgram } from "../../support/run/programs.ts";
import { pace } from "../../support/run/time.ts";
import { atollCommand, until } from "../../support/servers/server.ts";
import { folders } from "../../support/site/box-folder.ts";

const WAIT_MS = 120_000;
const TIMEOUT_MS = scaled(2 * WAIT_MS);
const PORTS_PER_BOX = 6;
const KEYS = 30;
const [program = "", ...script] = atollCommand();

class Site {
  readonly home = newFolder();
  readonly link = join(this.home, "atoll");
  /** The port before each box's first one is free, too: its bus port is the box port. */
  private readonly first = freePorts(4 * PORTS_PER_BOX) + 1;
  private password = "";

  constructor(private readonly options: readonly string[] = []) {
    symlinkSync(program, this.link);
    sites.push(this);
  }

  async newSecret(): Promise<void> {
    appendFileSync(this.path("site.key"), (await this.run("secret")).output);
    this.password = (await this.run("secret", "--password", "site.key")).output.trim();
  }

  path(...parts: (string | number)[]): string {
    return join(this.home, ...parts.map(String));
  }

  port(box: number): number {
    return this.first + box * PORTS_PER_BOX;
  }

  run(...words: string[]) {
    return runProgram([program, ...script, ...words], { cwd: this.home });
  }

  ask(box: number, ...words: string[]) {
    return this.run(...words, "--dir", `box${box}`);
  }

  up(box: number, ...more: string[]) {
    const list = [0, 1, 2].map((each) => `127.0.0.1:${this.port(each)}`).join();
    const words = `up --join ${list} --secret-file site.key --port ${this.port(box)} --dir box${box}`;
    const usual = `${words} -d --node-timeout ${scaled(2000)} --dashboard-port 0`.split(" ");
    return runProgram([this.link, ...script, ...usual, ...this.options, ...more], {
      cwd: this.home,
    });
  }

  giveUp(box: number) {
    return this.ask(0, "leave", "--box", `127.0.0.1:${this.port(box)}`);
  }

  pid(box: number, node?: number): number {
    const file = node === undefined ? ["atoll-up.lock"] : [this.port(box) + node, "atoll.pid"];
    return Number(readFileSync(this.path(`box${box}`, ...file), "utf8"));
  }

  log(box: number): string {
    return readFileSync(this.path(`box${box}`, "atoll-box.log"), "utf8");
  }

  async untilStatus(box: number, wanted: string): Promise<string> {
    let output = "";
    const isShown = async (): Promise<boolean> => {
      const log = this.log(box);
      ({ output } = await this.ask(box, "status"));
      if (output.includes(wanted)) return true;
      // Each call starts a process and wakes the boxes, so it is repeated less often while the log is quiet.
      for (let pauses = 0; pauses < 6; pauses++) {
        await pace(500);
        if (this.log(box) !== log) break;
      }
      return false;
    };
    await until(isShown, WAIT_MS, () => `${wanted} in\n${output}\n${this.log(box)}`);
    return output;
  }

  healthy(box: number, roles = "3 primaries and 3 replicas"): Promise<string> {
    return this.untilStatus(box, `cluster ok | ${roles} | healthy`);
  }

  /** Returns the replies. */
  async cli(box: number, ...commands: string[]): Promise<string[]> {
    const child = Bun.spawn([program, ...script, "cli", "-c", "-p", String(this.port(box))], {
      env: { ...process.env, REDISCLI_AUTH: this.password },
      stdin: Buffer.from(`${commands.join("\n")}\n`),
    });
    const lines = (await child.stdout.text()).trim().split(/\r?\n/);
    return lines.filter((line) => !line.startsWith("-> Redirected"));
  }

  async expectKeys(): Promise<void> {
    expect(await this.cli(0, ...keys.map((key) => `GET ${key}`))).toEqual(keys);
  }

  async stop(): Promise<void> {
    await Promise.all([0, 1, 2, 3].map((box) => this.ask(box, "down")));
  }
}

const sites: Site[] = [];
afterAll(() => Promise.all(sites.map((site) => site.stop())), TIMEOUT_MS);
const newFolder = folders();
const keys = Array.from({ length: KEYS }, (_, index) => `key${index}`);
const step = (name: string, body: () => Promise<void>) => test(name, body, TIMEOUT_MS);
const isRunning = (pid: number): boolean => existsSync(`/proc/${pid}/cwd`);

async function kill(...pids: number[]): Promise<void> {
  for (const pid of pids) process.kill(pid, "SIGKILL");
  await until(() => !pids.some(isRunning));
}

describe("the life of a site", () => {
  const site = new Site();

  step("a port in use is named", async () => {
    await site.newSecret();
    for (const port of [site.port(0) + 1, site.port(0) + BUS_PORT_OFFSET - 1]) {
      const listener = Bun.listen({ hostname: "127.0.0.1", port, socket: { data() {} } });
      const { code, errors } = await site.up(0);
      listener.stop(true);
      expect([code, errors]).toEqual([1, expect.stringMatching(RegExp(`port ${port} .* in use`))]);
    }
  });

  step("boxes wait visibly, and store nothing until all are there", async () => {
    expect(await site.up(2)).toMatchObject({ code: 0, output: expect.stringContaining("of 3") });
    await site.up(0);
    await site.untilStatus(0, `2 of 3 boxes; 127.0.0.1:${site.port(1)} refuses the connection`);
    expect(await site.ask(0, "status")).toMatchObject({ code: 1 });
    expect(readdirSync(site.path("box0")).filter((name) => /^\d|json/.test(name))).toEqual([]);
    expect((await site.up(0)).errors).toContain("is running the box in box0");
  });

  step("a box that cannot save its record starts no node, and continues when it can", async () => {
    const obstacle = site.path("box0", "atoll-box.json.tmp");
    mkdirSync(obstacle);
    await site.up(1);
    await site.untilStatus(0, "waiting: cannot write to");
    expect(existsSync(site.path("box0", site.port(0)))).toBe(false);
    rmSync(obstacle, { recursive: true });
    await site.healthy(0);
  });

  step("the cluster serves, and the log says how to connect without a secret", async () => {
    expect(await site.ask(0, "status")).toMatchObject({ code: 0 });
    await site.cli(0, ...keys.map((key) => `SET ${key} ${key}`));
    await site.expectKeys();
    expect(await site.cli(0, "INFO cluster")).toContain("cluster_keeper_state:healthy");
    expect(site.log(0)).toContain("secret --password site.key");
    expect(site.log(0)).not.toMatch(/[0-9a-f]{40}/);
  });

  step("another user on one node is a risk, and a full primary an outage", async () => {
    const codes = async () => [
      (await site.ask(0, "status")).code,
      (await site.ask(0, "status", "--strict")).code,
    ];
    const locally = (command) =>
      site.cli(
        2,
        "CONFIG SET cluster-shared-users no",
        command,
        "CONFIG SET cluster-shared-users yes",
      );
    await locally("ACL SETUSER app on >mistyped");
    const risk = await site.untilStatus(0, "| idle: no automatic repair is pending");
    expect(risk).toMatch(RegExp(`^at risk: 127.0.0.1:${site.port(2)} differs .* passwords$`, "m"));
    expect(await codes()).toEqual([0, 1]);
    await locally("ACL DELUSER app");
    await site.cli(2, "CONFIG SET maxmemory 1");
    const outage = await site.untilStatus(0, `down: 127.0.0.1:${site.port(2)} is full`);
    // The command that ends an outage needs the password.
    expect([risk, outage].map((text) => text.includes("secret --password"))).toEqual([false, true]);
    expect(await codes()).toEqual([1, 1]);
    await site.cli(2, "CONFIG SET maxmemory 0");
    await site.healthy(0);
    await until(async () => String(await codes()) === "0,0", WAIT_MS);
  });

  step(
    "after kill -9 the box takes its nodes over, also moved and without a pid file",
    async () => {
      const nodes = [site.pid(1, 0), site.pid(1, 1)];
      await kill(site.pid(1));
      rmSync(site.path("box1", site.port(1) + 1, "atoll.pid"));
      const { code, output } = await site.ask(1, "status");
      expect([code, output]).toEqual([1, expect.stringMatching(/replica of.*To start it, run: /s)]);
      renameSync(site.path("box1"), site.path("moved"));
      expect(await site.up(1, "--dir", "moved")).toMatchObject({ code: 0 });
      await site.healthy(0);
      expect(nodes.map(isRunning)).toEqual([true, true]);
      expect(await site.run("down", "--dir", "moved")).toMatchObject({ code: 0 });
      expect(nodes.map(isRunning)).toEqual([false, false]);
      renameSync(site.path("moved"), site.path("box1"));
      const other = Bun.listen({
        hostname: "127.0.0.1",
        port: site.port(1),
        socket: { data() {} },
      });
      const { errors } = await site.up(1);
      other.stop(true);
      expect(errors).toEndWith("is in use; stop the program that uses it\n");
      await site.up(1);
      await site.healthy(1);
      await site.expectKeys();
    },
  );

  step("a box with an empty record joins again, with the same nodes", async () => {
    const [id] = await site.cli(1, "CLUSTER MYID");
    await site.ask(1, "down");
    truncateSync(site.path("box1", "atoll-box.json"));
    const { code, output } = await site.up(1);
    expect([code, output]).toEqual([0, expect.stringContaining("atoll-box.json is damaged")]);
    expect(existsSync(site.path("box1", "atoll-box.json.damaged"))).toBe(true);
    await site.healthy(1);
    await site.healthy(0);
    expect(await site.cli(1, "CLUSTER MYID")).toEqual([id]);
    await site.expectKeys();
  });

  step("a long log is cut, a dead node is restarted, and a suspended one is named", async () => {
    const log = site.path("box2", site.port(2), "atoll.log");
    truncateSync(log, boxLogBytesMax + 1);
    await until(() => existsSync(`${log}.1`), WAIT_MS);
    await kill(site.pid(2, 1));
    await until(() => site.log(2).includes("is running again"), WAIT_MS);
    await site.healthy(2);
    process.kill(site.pid(2, 1), "SIGSTOP");
    await site
      .untilStatus(0, "is down; it is suspended; kill -CONT")
      .finally(() => process.kill(site.pid(2, 1), "SIGCONT"));
    expect(site.log(2)).toContain("is suspended; kill -CONT");
    await site.healthy(2);
  });

  step("restart stops nothing if the box could not return", async () => {
    const node = site.pid(0, 0);
    writeFileSync(site.path("box0", "site.conf"), "maxmemory lots\n");
    expect((await site.ask(0, "restart")).errors).toContain("must be a memory value");
    writeFileSync(site.path("box0", "site.conf"), "maxmemory 99mb\n");
    rmSync(site.link);
    writeFileSync(site.link, "#!/bin/sh\nexit 3\n", { mode: 0o755 });
    const { code, errors } = await site.ask(0, "restart");
    expect([code, errors]).toEqual([1, expect.stringContaining("does not run (exit code 3)")]);
    expect(isRunning(node)).toBe(true);
  });

  step("restart runs the new executable in the same process", async () => {
    const box = site.pid(0);
    const node = site.pid(0, 0);
    writeFileSync(site.link, `#!/bin/sh\necho $$ > started\nexec ${program} "$@"\n`);
    expect(await site.ask(0, "restart")).toMatchObject({ code: 0, errors: "" });
    expect([Number(readFileSync(site.path("started"), "utf8")), site.pid(0)]).toEqual([box, box]);
    expect(isRunning(node)).toBe(false);
    expect(await site.cli(0, "CONFIG GET maxmemory")).toContain(String(99 * 2 ** 20));
    await site.expectKeys();
  });

  step("without one box, Ctrl-C takes back a restart, and other nodes stand in", async () => {
    const extras = (): boolean[] =>
      [0, 1].map((box) => existsSync(site.path(`box${box}`, site.port(box) + 2)));
    await site.ask(2, "down");
    await site.untilStatus(0, "2 of 3 boxes");
    const child = Bun.spawn([program, ...script, "restart", "--dir", site.path("box0")]);
    let output = "";
    for await (const chunk of child.stdout) {
      if (output === "") child.kill("SIGINT");
      output += Buffer.from(chunk).toString();
    }
    expect([await child.exited, output]).toEqual([
      130,
      expect.stringContaining("The restart was cancelled"),
    ]);
    const node = site.pid(0, 0);
    await site.untilStatus(0, "3 primaries and 3 replicas | waiting: 2 of 3 boxes");
    expect(extras()).toEqual([true, true]);
    const extra = site.pid(0, 2);
    await site.up(2);
    await site.healthy(0);
    expect(isRunning(node)).toBe(true);
    expect([...extras(), isRunning(extra)]).toEqual([false, false, false]);
    await site.expectKeys();
  });

  step("a fourth box gets its share, and leaves again", async () => {
    expect((await site.ask(0, "leave")).errors).toContain("let another box join first");
    await site.up(3);
    await site.healthy(3, "4 primaries and 4 replicas");
    const node = site.pid(3, 0);
    const { code, output } = await site.ask(3, "leave");
    expect([code, output]).toEqual([0, expect.stringContaining("This box has left")]);
    expect(isRunning(node)).toBe(false);
    expect(await site.up(3)).toMatchObject({
      code: 1,
      errors: expect.stringContaining("no longer"),
    });
    await site.healthy(0);
    await site.expectKeys();
  });

  // The next step does the same with a box that was killed.
  if (isSoak)
    step("a silent box is given up, and ends when it returns", async () => {
      rmSync(site.path("box3"), { recursive: true });
      await site.up(3);
      await site.healthy(3, "4 primaries and 4 replicas");
      await site.ask(3, "down");
      await site.untilStatus(0, "3 of 4 boxes");
      expect(await site.giveUp(3)).toMatchObject({ code: 0, errors: "" });
      await site.healthy(0);
      await site.up(3);
      await site.untilStatus(3, "no longer a member");
      await site.expectKeys();
    });

  step("a box is given up at once after its death, when its replica has taken over", async () => {
    rmSync(site.path("box3"), { recursive: true });
    await site.up(3);
    await site.healthy(3, "4 primaries and 4 replicas");
    expect((await site.giveUp(3)).errors).toContain(
      "is still running; run atoll leave on that box",
    );
    const nodes = readdirSync(site.path("box3")).filter((name) => /^\d+$/.test(name));
    await kill(site.pid(3), ...nodes.map((port) => site.pid(3, Number(port) - site.port(3))));
    expect(await site.giveUp(3)).toMatchObject({ code: 0, errors: "" });
    await site.healthy(0);
    await site.up(3);
    await site.untilStatus(3, "no longer a member");
    await site.expectKeys();
    await site.stop();
  });
});

step("two boxes and a witness run one shard, with the operator's password", async () => {
  const site = new Site(["--shards", "1", "--bind", "127.0.0.1"]);
  await site.newSecret();
  await site.up(0, "--", "--requirepass", "own");
  await site.up(1, "--", "--requirepass", "own");
  expect((await site.up(2, "--witness")).output).toMatch(/^cluster ok .*Connect with/ms);
  expect(await site.healthy(0, "1 primary and 1 replica")).toMatch(/^Witness .*\n.* votes$/m);
  const ping = await site.run("cli", "-p", String(site.port(0)), "-a", "own", "PING");
  expect(ping.output).toBe("PONG\n");
  await site.stop();
});

unless(missingMount, step)(
  "a box starts on a read-only disk, and uses it when it works",
  async () => {
    const site = new Site(["--shards", "1"]);
    const roles = "1 primary and 2 replicas";
    const disk = mountDisk(64 * 2 ** 20);
    symlinkSync(disk, site.path("box1"));
    try {
      await site.newSecret();
      for (const box of [0, 1, 2]) await site.up(box);
      await site.healthy(1, roles);
      await site.ask(1, "down");
      remount(disk, "ro");
      expect(await site.up(1)).toMatchObject({ code: 0, errors: "" });
      expect((await site.up(1)).errors).toMatch(/another atoll \(process \d+\) is running/);
      await site.untilStatus(0, `${site.port(1)}  is down`);
      expect((await site.ask(1, "status")).output).toContain("this box (process");
      expect(await site.ask(1, "down")).toMatchObject({ code: 0, errors: "" });
      await site.up(1);
      const { length } = site.log(1);
      remount(disk, "rw");
      await site.healthy(1, roles);
      await until(() => site.log(1).slice(length).includes("is running again"), WAIT_MS);
    } finally {
      await site.stop();
      unmount(disk);
    }
  },
);
