/** Tests `atoll up` with the built executable: creating a cluster, stopping it and restarting it. */

import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RespClient } from "../../../../src/remote/resp-client.ts";
import { parseClusterNodes } from "../../../../src/resp/node-lines.ts";
import { suspension } from "../../../../src/supervisor/processes.ts";
import { useExecutable } from "../../../support/cluster/cluster.ts";
import { isFull } from "../../../support/run/effort.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { missingNeed, unless } from "../../../support/run/needs.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { runProgram } from "../../../support/run/programs.ts";
import { pace } from "../../../support/run/time.ts";
import { until } from "../../../support/servers/server.ts";

const NODES = 6;
const ONE_NODE = ["--shards", "1", "--replicas", "0"];
const UP_WITHIN_MS = 60_000;
const TIMEOUT_MS = 120_000;

type Signal = "SIGINT" | "SIGTERM" | "SIGHUP" | "SIGKILL" | "SIGSTOP" | "SIGCONT";

/** One `atoll up` process and everything that it prints. */
class Up {
  readonly #child: Bun.Subprocess<"ignore", "pipe", "pipe">;
  readonly #drained: Promise<unknown>;
  text = "";
  errors = "";

  /** Processes that a failed test may have left running. */
  static readonly all: Up[] = [];

  constructor(command: readonly string[], cwd: string, ...args: readonly string[]) {
    this.#child = Bun.spawn([...command, "up", ...args], {
      cwd,
      stdin: "ignore",
      stdout: "pipe",
      stderr: "pipe",
    });
    Up.all.push(this);
    const decoder = new TextDecoder();
    const drain = async (
      stream: ReadableStream<Uint8Array>,
      keep: (text: string) => void,
    ): Promise<void> => {
      for await (const chunk of stream) keep(decoder.decode(chunk));
    };
    this.#drained = Promise.all([
      drain(this.#child.stdout, (text) => {
        this.text += text;
      }),
      drain(this.#child.stderr, (text) => {
        this.errors += text;
      }),
    ]);
  }

  async prints(wanted: string | RegExp, withinMs = UP_WITHIN_MS): Promise<void> {
    const deadline = Date.now() + withinMs;
    while (!(typeof wanted === "string" ? this.text.includes(wanted) : wanted.test(this.text))) {
      if (this.#child.exitCode !== null || Date.now() > deadline) {
        await this.stop("SIGTERM");
        throw new Error(`atoll up never printed ${wanted}:\n${this.text}\n${this.errors}`);
      }
      await pace(50);
    }
  }

  async stop(signal: Signal): Promise<number> {
    this.send(signal);
    return await this.ended();
  }

  send(signal: Signal): void {
    this.#child.kill(signal);
  }

  get pid(): number {
    return this.#child.pid;
  }

  async ended(): Promise<number> {
    const code = await this.#child.exited;
    await this.#drained;
    return code;
  }
}

describe("atoll up", () => {
  let executable: string;
  let directory: string;
  let port: number;

  beforeAll(async () => {
    executable = await useExecutable();
    directory = mkdtempSync(join(tmpdir(), "atoll-up-"));
    port = freePorts(NODES);
  }, TIMEOUT_MS);

  afterEach(async () => {
    await Promise.all(Up.all.splice(0).map((each) => each.stop("SIGTERM")));
  });

  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  function start(...args: readonly string[]): Up {
    return new Up([executable], directory, "--dir", "data", ...args);
  }

  async function clusterNodes(at: number): Promise<ReturnType<typeof parseClusterNodes>> {
    const client = await RespClient.connect({ host: "127.0.0.1", port: at });
    const text = await client.text("CLUSTER", "NODES");
    client.close();
    return parseClusterNodes(text);
  }

  /** Sends a command as a cluster client does: follows MOVED, and waits while slots have no primary. */
  async function follow(...args: readonly string[]): Promise<unknown> {
    let target = port;
    for (let hop = 0; hop < 100; hop += 1) {
      const client = await RespClient.connect({ host: "127.0.0.1", port: target });
      const reply = await client.send(args);
      client.close();
      if (reply.type !== "error") return reply.text;
      if (reply.text.startsWith("CLUSTERDOWN ")) {
        await pace(100);
        continue;
      }
      if (!reply.text.startsWith("MOVED ")) throw new Error(reply.text);
      target = Number(reply.text.split(":").at(-1));
    }
    throw new Error("redirected in circles");
  }

  function nodePid(at: number): number {
    return Number(readFileSync(join(directory, "data", String(at), "atoll.pid"), "utf8"));
  }

  async function isListening(at: number): Promise<boolean> {
    try {
      (await RespClient.connect({ host: "127.0.0.1", port: at, timeoutMs: 500 })).close();
      return true;
    } catch {
      return false;
    }
  }

  async function expectNothingRuns(): Promise<void> {
    for (let at = port; at < port + NODES; at += 1) expect(await isListening(at)).toBe(false);
  }

  test(
    "creates a cluster, restarts a dead node without losing data, stops all nodes and starts the same cluster again",
    async () => {
      const first = start("--port", String(port), "--node-timeout", `${scaled(2000)}`, "--verbose");
      await first.prints(/^cluster ok \| 3 primaries, 3 replicas \| 16384 slots/m);
      for (const line of [
        `>>> Performing hash slots allocation on ${NODES} nodes...`,
        "Master[0] -> Slots 0 - 5460",
        "Master[1] -> Slots 5461 - 10922",
        "Master[2] -> Slots 10923 - 16383",
        ...[0, 1, 2].map(
          (at) => `Adding replica 127.0.0.1:${port + 3 + at} to 127.0.0.1:${port + at}\n`,
        ),
        "[OK] All nodes agree about slots configuration.",
        ">>> Check for open slots...",
        ">>> Check slots coverage...",
        "[OK] All 16384 slots covered.",
        `atoll cli -c -p ${port}`,
      ]) {
        expect(first.text).toContain(line);
      }
      expect(await follow("SET", "k1", "v1")).toBe("OK");
      expect(await follow("GET", "k1")).toBe("v1");
      const ids = (await clusterNodes(port)).map(({ id }) => id).sort();

      const second = start();
      expect(await second.ended()).toBe(1);
      expect(second.errors).toStartWith(
        `atoll up: another atoll (process ${first.pid}) is running the cluster in data; `,
      );
      expect(second.errors).toEndWith("atoll down --dir data stops it\n");

      // Two of three primaries are killed. The owner of k1 has not saved, so its replica's data must be used.
      const replica = await RespClient.connect({ host: "127.0.0.1", port: port + 5 });
      await until(async () => (await replica.send(["DBSIZE"])).text === "1");
      replica.close();
      const killed = [port + 1, port + 2];
      for (const each of killed) process.kill(nodePid(each), "SIGKILL");
      for (const each of killed) {
        await first.prints(`Node 127.0.0.1:${each} died (killed by SIGKILL)`);
        await first.prints(`Node 127.0.0.1:${each} is running again.`);
      }
      expect(await follow("GET", "k1")).toBe("v1");
      expect(await first.stop("SIGINT")).toBe(0);
      expect(first.text).toEndWith("Stopping 6 nodes...\nAll nodes are stopped.\n");
      expect(first.errors).toBe("");
      await expectNothingRuns();

      const again = start();
      await again.prints(/^cluster ok \| 3 primaries, 3 replicas \| 16384 slots/m);
      expect(again.text).toContain("have loaded their files");
      expect(again.text).not.toMatch(/[0-9a-f]{40}/);
      // In its address, or in a warning: the system may have given this port to a connection.
      expect(again.text).toContain(String(port + 21_000));
      expect((await clusterNodes(port)).map(({ id }) => id).sort()).toEqual(ids);
      expect(await follow("GET", "k1")).toBe("v1");
      expect(await again.stop("SIGTERM")).toBe(0);
      await expectNothingRuns();

      const other = start("--nodes", "8");
      expect(await other.ended()).toBe(1);
      expect(other.errors).toContain(
        "contains a cluster that was created with --nodes 6, not --nodes 8",
      );
    },
    TIMEOUT_MS,
  );

  function testsWithoutReplicas(): void {
    let first: number;
    let home: string;

    beforeEach(() => {
      first = freePorts(3);
      home = mkdtempSync(join(directory, "three 数据 "));
    });

    afterEach(() => void run("down", "--dir", home));

    const options = (layout = ["--nodes", "3", "--replicas", "0"]): string[] => [
      ...["--dir", home, "--port", String(first)],
      ...layout,
    ];
    const up = (...args: readonly string[]): Up =>
      new Up([executable], directory, ...options(), ...args);

    function run(...words: readonly string[]): { code: number; text: string } {
      const { exitCode, stdout, stderr } = Bun.spawnSync([executable, ...words], { cwd: "/" });
      return { code: exitCode, text: `${stdout}${stderr}` };
    }

    async function ask(port: number, ...args: readonly string[]): Promise<unknown> {
      const client = await RespClient.connect({ host: "127.0.0.1", port });
      try {
        return (await client.send(args)).text;
      } finally {
        client.close();
      }
    }

    function pidOf(port: number): number {
      return Number(readFileSync(join(home, String(port), "atoll.pid"), "utf8"));
    }

    test(
      "repeated Ctrl-C shows which nodes are still saving, and kills none",
      async () => {
        const attached = up();
        await attached.prints("cluster ok");
        expect(await ask(first + 2, "SET", "k1", "v1")).toBe("OK");
        // A stopped process behaves like a node that takes long to save.
        const slow = pidOf(first + 2);
        process.kill(slow, "SIGSTOP");
        attached.send("SIGINT");
        await attached.prints("Stopping 3 nodes...");
        attached.send("SIGINT");
        await attached.prints(/Waiting for data to be saved by .*/);
        attached.send("SIGHUP");
        await attached.prints(/(?:Waiting for data to be saved by .*\s+){2}/);
        process.kill(slow, "SIGCONT");
        expect(await attached.ended()).toBe(0);

        const again = up();
        await again.prints("cluster ok");
        // After Ctrl-Z it cannot stop its nodes, so atoll down must not wait for that.
        again.send("SIGSTOP");
        await until(() => suspension(again.pid) !== undefined);
        const refused = run("down", "--dir", home);
        again.send("SIGCONT");
        expect(refused).toEqual({
          code: 1,
          text: `atoll down: atoll up (process ${again.pid}) is suspended; kill -CONT ${again.pid} lets it continue\n`,
        });
        expect(await ask(first + 2, "GET", "k1")).toBe("v1");
        expect(await again.stop("SIGHUP")).toBe(0);
      },
      TIMEOUT_MS,
    );

    test(
      "nodes of a killed atoll up are used by the next one, can be detached, and are stopped by atoll down",
      async () => {
        const killed = up();
        await killed.prints(/^cluster ok .* \| at risk$/m);
        expect(run("status", "--dir", home, "--strict").code).toBe(1);
        await ask(first, "CONFIG", "SET", "min-replicas-to-write", "1");
        for (const words of [["--dir", home], [`127.0.0.1:${first}`]]) {
          expect(run("status", ...words)).toMatchObject({
            code: 1,
            text: expect.stringMatching(
              /CONFIG SET .*\ndown: [^\n]* min-replicas-to-write[^\n]*\n$/s,
            ),
          });
        }
        await killed.prints(/^down: .* min-replicas-to-write.*\ncluster down .* \| down$/m);
        expect(run("status", "--dir", home).text).not.toContain("cluster ok");
        await ask(first, "CONFIG", "SET", "min-replicas-to-write", "0");
        expect(await killed.stop("SIGKILL")).not.toBe(0);
        const pids = [0, 1, 2].map((index) => pidOf(first + index));
        process.kill(pids[0] ?? 0, "SIGKILL");
        await until(async () => !existsSync(`/proc/${pids[0]}/cwd`) && !(await isListening(first)));

        const detached = up("--detach");
        expect(await detached.ended()).toBe(0);
        expect(detached.text).toStartWith("2 of the 3 nodes are already running");
        expect([1, 2].map((index) => pidOf(first + index))).toEqual(pids.slice(1));

        const shown = run("status", "--dir", home);
        expect(shown.text).toContain(`127.0.0.1:${first}  primary | 0 keys`);
        expect(shown.text).toContain("cluster ok | 3 primaries, 0 replicas | 16384 slots");
        expect(shown).toMatchObject({ code: 0 });
        expect(JSON.parse(run("status", "--dir", home, "--json").text)).toMatchObject({
          verdict: "at-risk",
          deployment: "cluster",
        });
        await ask(first, "CONFIG", "SET", "maxmemory", "1");
        expect(run("status", "--dir", home, "--json")).toMatchObject({
          code: 1,
          text: expect.stringContaining('"verdict":"down"'),
        });
        await ask(first, "CONFIG", "SET", "maxmemory", "0");

        // If the file cannot be written, the node keeps running and reports it at once.
        expect(await ask(first + 2, "SET", "k1", "v1")).toBe("OK");
        const inTheWay = join(home, String(first + 2), "dump.rdb");
        mkdirSync(inTheWay);
        const refused = run("down", "--dir", home);
        expect(refused.text).toContain(
          `Node 127.0.0.1:${first + 2} cannot save its data and continues to run: Is a directory\n`,
        );
        expect(refused.text).toContain(`kill -9 ${pids[2]}\n`);
        expect(refused).toMatchObject({ code: 1 });
        expect(await ask(first + 2, "DBSIZE")).toBe("1");
        rmSync(inTheWay, { recursive: true });

        expect(run("down", "--dir", home)).toEqual({
          code: 0,
          text: "Stopping 1 nodes...\nAll nodes are stopped.\n",
        });
        expect(run("status", "--dir", home)).toMatchObject({ code: 1 });
      },
      TIMEOUT_MS,
    );

    test(
      "continues without its terminal if started with nohup",
      async () => {
        const lasting = new Up(["nohup", executable], directory, ...options(ONE_NODE));
        await lasting.prints("cluster ok");
        lasting.send("SIGHUP");
        process.kill(pidOf(first), "SIGKILL");
        await lasting.prints(`Node 127.0.0.1:${first} is running again.`);
        expect(await lasting.stop("SIGTERM")).toBe(0);
      },
      TIMEOUT_MS,
    );

    test(
      "a node can be started by hand with its configuration, and atoll up uses it",
      async () => {
        expect(await up("--detach").ended()).toBe(0);
        const id = await ask(first, "CLUSTER", "MYID");
        expect(run("down", "--dir", home)).toMatchObject({ code: 0 });

        const config = join(home, String(first), "redis.conf");
        const byHand = Bun.spawn([executable, "server", config], { cwd: "/", stdout: "ignore" });
        await until(() => existsSync(join(home, String(first), "atoll.pid")), UP_WITHIN_MS);
        const again = up();
        await again.prints("cluster ok");
        expect(again.text).toStartWith("1 of the 3 nodes are already running");
        expect(await ask(first, "CLUSTER", "MYID")).toBe(id);
        expect(await again.stop("SIGTERM")).toBe(0);
        expect(await byHand.exited).toBe(0);
      },
      TIMEOUT_MS,
    );
  }
  if (isFull) describe("without replicas", testsWithoutReplicas);

  test(
    "--detach completes its start when the reader of its output has ended",
    async () => {
      const script = `"$0" up --dir piped --detach ${ONE_NODE.join(" ")} --port $1 | head -1`;
      const run = (...words) => runProgram(words, { cwd: directory });
      await run("sh", "-c", script, executable, String(freePorts(NODES)));
      const shown = await run(executable, "status", "--dir", "piped");
      await run(executable, "down", "--dir", "piped");
      expect(shown.output).toContain("cluster ok");
    },
    TIMEOUT_MS,
  );

  test(
    "reports a port that is in use, and leaves no node running",
    async () => {
      const taken = freePorts(NODES);
      const listener = Bun.listen({
        hostname: "127.0.0.1",
        port: taken + 3 + 10_000,
        socket: { data() {} },
      });
      const up = new Up([executable], directory, "--dir", "busy", "--port", String(taken));
      expect(await up.ended()).toBe(1);
      expect(up.errors).toStartWith(
        `atoll up: port ${taken + 10_003} (cluster bus of ${taken + 3}) on 127.0.0.1 is in use; stop the program that uses it, or choose --port `,
      );
      listener.stop(true);
      expect(await isListening(taken)).toBe(false);
    },
    TIMEOUT_MS,
  );

  // A process in a user namespace of its own may not look at others, as one of another user.
  unless(
    missingNeed({ probe: { command: ["unshare", "-r", "true"], what: "user namespaces" } }),
    test,
  )(
    "atoll down does not report success for nodes that it may not stop",
    async () => {
      const layout = [...ONE_NODE, "--port", String(freePorts(1))];
      const up = new Up([executable], directory, "--dir", "foreign", "--detach", ...layout);
      expect(await up.ended()).toBe(0);
      const down = [executable, "down", "--dir", join(directory, "foreign")];
      const refused = await runProgram(["unshare", "-r", ...down]);
      expect((await runProgram(down)).output).toContain("Stopping 1 node");
      expect(refused.errors).toContain("the nodes belong to another user");
      expect(refused).toMatchObject({ code: 1 });
    },
    TIMEOUT_MS,
  );

  test(
    "shows why a node does not start",
    async () => {
      const bad = freePorts(NODES);
      const up = new Up(
        [executable],
        directory,
        ...["--dir", "bad", "--port", String(bad), "--", "--no-such-directive", "1"],
      );
      expect(await up.ended()).toBe(1);
      expect(up.errors).toStartWith(`atoll up: node 127.0.0.1:`);
      expect(up.errors).toContain("no-such-directive");
      expect(up.errors.trimEnd().split("\n")).toHaveLength(1);
      expect(await isListening(bad)).toBe(false);
    },
    TIMEOUT_MS,
  );
});
