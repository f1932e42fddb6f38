/** Starting, refusing to start, and stopping: exit codes, and log lines that tools read. */
import { describe, expect, test } from "bun:test";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RespClient } from "../../support/clients/resp-client.ts";
import { freePort } from "../../support/run/ports.ts";
import {
  atollCommand,
  spawnServer,
  startServer,
  type TestServer,
  until,
} from "../../support/servers/server.ts";

const logLine = /^\d+:[CMSX] \d\d [A-Z][a-z]{2} \d{4} \d\d:\d\d:\d\d\.\d{3} [.\-*#] .+$/;

async function withServer(
  options: Parameters<typeof startServer>[0],
  body: (server: TestServer) => Promise<void>,
): Promise<void> {
  const server = await startServer(options);
  try {
    await body(server);
  } finally {
    await server.stop();
  }
}

describe("start", () => {
  test("logs in Redis's format, with the lines that tools wait for", async () => {
    await withServer({}, async (server) => {
      await server.untilLogged("Ready to accept connections");
      for (const line of server.log.trim().split("\n")) expect(line).toMatch(logLine);
      await server.untilLogged(`Running mode=standalone, port=${server.port}.`);
      await server.untilLogged("# Server initialized");
      expect(server.log).toMatch(/:M .* \* Ready to accept connections/);
      await server.untilLogged("# Configuration loaded");
    });
  });

  test("shows port and process id in the banner with always-show-logo", async () => {
    await withServer({ args: ["--always-show-logo", "yes"] }, async (server) => {
      await server.untilLogged("Running in standalone mode");
      await server.untilLogged(`Port: ${server.port}`);
      expect(server.log).toMatch(new RegExp(` PID: ${server.pid}\\n`));
    });
  });

  test("a port that is in use is logged and ends the start with exit code 1", async () => {
    await withServer({}, async (first) => {
      const second = await spawnServer({ port: first.port, args: ["--bind", "127.0.0.1"] });
      await second.process.exited;
      await second.untilLogged("aborting");
      expect(second.process.exitCode).toBe(1);
      await second.untilLogged(
        `Could not create server TCP listening socket 127.0.0.1:${first.port}: ` +
          "bind: Address already in use",
      );
      await second.untilLogged(`Failed listening on port ${first.port} (TCP), aborting.`);
      await second.stop();
    });
  });

  test("maxclients is reduced to the limit of open files", async () => {
    const port = freePort();
    const command = ["sh", "-c", 'ulimit -n 100; exec "$@"', "sh", ...atollCommand()];
    const child = Bun.spawn([...command, "--port", String(port), "--save", ""], {
      stdout: "pipe",
    });
    let client: RespClient | undefined;
    await until(async () => {
      client = await RespClient.connect({ port }).catch(() => undefined);
      return client !== undefined;
    });
    expect(await client?.call("CONFIG", "GET", "maxclients")).toEqual(["maxclients", "68"]);
    expect(String(await client?.call("CONFIG", "SET", "maxclients", "69"))).toContain(
      "try with 68",
    );
    expect(await client?.call("CONFIG", "SET", "maxclients", "50")).toBe("OK");
    client?.close();
    child.kill();
    await child.exited;
    expect(await new Response(child.stdout).text()).toContain("Current maximum open files is 100.");
  });

  test("a bus port that is in use is logged and ends the start with exit code 1", async () => {
    await withServer({ cluster: true }, async (first) => {
      const port = first.port + 10_000;
      const args = ["--bind", "127.0.0.1", "--cluster-port", String(port)];
      const second = await spawnServer({ cluster: true, args });
      await second.process.exited;
      await second.untilLogged("aborting");
      expect(second.process.exitCode).toBe(1);
      await second.untilLogged(`127.0.0.1:${port}: bind: Address already in use`);
      await second.stop();
    });
  });

  test("an RDB path that is not a file, or keys outside of database 0 in a cluster, end the start with exit code 1", async () => {
    const directory = mkdtempSync(join(tmpdir(), "atoll-data-"));
    const failsWith = async (line: string): Promise<void> => {
      const server = await spawnServer({ directory, cluster: true });
      expect(await server.process.exited).toBe(1);
      await server.untilLogged(line);
      expect(server.log).not.toContain("BUG REPORT");
    };
    mkdirSync(join(directory, "dump.rdb"));
    await failsWith("Can't open the RDB file dump.rdb for reading");
    rmSync(join(directory, "dump.rdb"), { recursive: true });
    // SELECTDB 3, foo = bar, no checksum.
    const image = Buffer.from("REDIS0009\xfe\x03\0\x03foo\x03bar\xff\0\0\0\0\0\0\0\0", "latin1");
    writeFileSync(join(directory, "dump.rdb"), image);
    await failsWith("You can't have keys in a DB different than DB 0 when in Cluster mode.");
    await failsWith("set cluster-databases to the number of databases");
    expect(readFileSync(join(directory, "dump.rdb"))).toEqual(image);
    rmSync(directory, { recursive: true });
  });

  test("a node keeps its files when its directory is renamed, and when `dir` changes", async () => {
    const parent = mkdtempSync(join(tmpdir(), "atoll-renamed-"));
    const before = join(parent, "before");
    const after = join(parent, "after");
    mkdirSync(before);
    const args = "--appendonly yes --logfile log --pidfile pid --enable-protected-configs yes";
    const server = await startServer({ directory: before, cluster: true, args: args.split(" ") });
    const read = (directory, name) => readFileSync(join(directory, name), "utf8");
    try {
      const client = await server.connect();
      renameSync(before, after);
      expect(await client.must("CLUSTER", "BUMPEPOCH")).toBe("BUMPED 1");
      expect(read(after, "nodes.conf")).toContain("currentEpoch 1");
      await client.must("BGREWRITEAOF");
      await until(() => read(after, "appendonlydir/appendonly.aof.manifest").includes("2.base"));
      await client.must("SAVE");
      expect(read(after, "log")).toContain("DB saved on disk");
      renameSync(after, before);
      await client.must("CONFIG", "SET", "appendonly", "no", "dir", parent);
      await client.must("CLUSTER", "ADDSLOTS", 77);
      await client.must("CLUSTER", "SAVECONFIG");
      expect(read(before, "nodes.conf")).toContain("connected 77");
      await client.must("CONFIG", "SET", "dir", before);
      renameSync(before, after);
      expect([await server.stop(), existsSync(join(after, "pid"))]).toEqual([0, false]);
    } finally {
      await server.stop();
      rmSync(parent, { recursive: true });
    }
  });

  test("a failed save is logged with file and directory", async () => {
    await withServer({ args: ["--save", ""] }, async (server) => {
      rmSync(server.directory, { recursive: true });
      const client = await server.connect();
      expect(await client.call("SAVE")).toBeInstanceOf(Error);
      client.close();
      const place = `dump.rdb (in server root dir ${server.directory}) for saving`;
      await server.untilLogged(`Failed opening the temp RDB file for ${place}: No such file`);
    });
  });

  test("an address that this machine does not have is ignored only with a leading dash", async () => {
    await withServer({ args: ["--bind", "127.0.0.1", "-192.0.2.1"] }, async (server) => {
      await server.untilLogged("192.0.2.1");
    });
    const strict = await spawnServer({ args: ["--bind", "192.0.2.1"] });
    await strict.process.exited;
    expect(strict.process.exitCode).toBe(1);
    await strict.stop();
  });

  test("listens on IPv4 and IPv6 by default, and on a unix socket if configured", async () => {
    const directory = mkdtempSync(join(tmpdir(), "atoll-unix-"));
    const path = join(directory, "atoll.sock");
    const args = ["--unixsocket", path, "--unixsocketperm", "700"];
    await withServer({ args }, async (server) => {
      for (const address of [{ port: server.port, host: "::1" }, { unix: path }]) {
        const client = await RespClient.connect(address);
        expect(await client.call("PING")).toBe("PONG");
        client.close();
      }
    });
    expect(existsSync(path)).toBe(false);
    rmSync(directory, { recursive: true });
  });

  test("port 0 disables TCP", async () => {
    const directory = mkdtempSync(join(tmpdir(), "atoll-unix-"));
    const path = join(directory, "atoll.sock");
    const options = { port: 0, args: ["--unixsocket", path], address: { unix: path } };
    await withServer(options, async (server) => {
      await server.untilLogged("Running mode=standalone, port=0.");
    });
    rmSync(directory, { recursive: true });
  });

  test("reads the configuration from standard input after a dash", async () => {
    const port = freePort();
    const child = Bun.spawn([...atollCommand(), "--maxclients", "77", "-"], {
      stdin: Buffer.from(`port ${port}\nmaxclients 99\nsave ""\n`),
      stdout: "ignore",
      stderr: "ignore",
    });
    let client: RespClient | undefined;
    await until(async () => {
      client = await RespClient.connect({ port }).catch(() => undefined);
      return client !== undefined;
    });
    // The command line overrides the configuration file.
    expect(await client?.call("CONFIG", "GET", "maxclients")).toEqual(["maxclients", "77"]);
    client?.close();
    child.kill();
    await child.exited;
  });
});

describe("configuration errors", () => {
  test("an unknown directive ends the start with Redis's text and exit code 1", async () => {
    const server = await spawnServer({ config: "# a comment\nmaxclients 10\nno-such-thing 1\n" });
    await server.process.exited;
    await server.untilLogged("Bad directive");
    expect(server.process.exitCode).toBe(1);
    await server.untilLogged("*** FATAL CONFIG FILE ERROR (Atoll ");
    await server.untilLogged("Reading the configuration file, at line 3");
    await server.untilLogged(">>> 'no-such-thing 1'");
    await server.untilLogged("Bad directive or wrong number of arguments");
    await server.stop();
  });

  test("an unreadable file is logged with its path", async () => {
    const child = Bun.spawn([...atollCommand(), "/no/such/redis.conf"], { stdout: "pipe" });
    const output = await new Response(child.stdout).text();
    expect(await child.exited).toBe(1);
    expect(output).toContain(
      "Fatal error, can't open config file '/no/such/redis.conf': No such file or directory",
    );
  });
});

describe("end", () => {
  test("SIGTERM ends the server with exit code 0 and removes the pid file", async () => {
    const directory = mkdtempSync(join(tmpdir(), "atoll-pid-"));
    const pidFile = join(directory, "atoll.pid");
    const server = await startServer({ args: ["--pidfile", pidFile] });
    expect(readFileSync(pidFile, "utf8")).toBe(`${server.pid}\n`);
    expect(await server.signal("SIGTERM")).toBe(0);
    await server.untilLogged("bye bye");
    await server.untilLogged("# Received SIGTERM scheduling shutdown...");
    await server.untilLogged("# User requested shutdown...");
    await server.untilLogged("* Removing the pid file.");
    await server.untilLogged("# Redis is now ready to exit, bye bye...");
    expect(existsSync(pidFile)).toBe(false);
    rmSync(directory, { recursive: true });
    await server.stop();
  });

  test("SIGINT does the same", async () => {
    const server = await startServer();
    expect(await server.signal("SIGINT")).toBe(0);
    await server.untilLogged("Received SIGINT scheduling shutdown...");
    await server.stop();
  });

  test("SHUTDOWN closes the connection without a reply", async () => {
    const server = await startServer();
    const client = await server.connect();
    expect(await client.call("SHUTDOWN", "ABORT")).toMatchObject({
      message: "ERR No shutdown in progress.",
    });
    expect(await client.call("SHUTDOWN", "SAVE", "NOSAVE")).toMatchObject({
      message: "ERR syntax error",
    });
    client.send("SHUTDOWN NOSAVE\r\n");
    await client.untilClosed();
    expect(client.leftover).toBe("");
    await server.process.exited;
    expect(server.process.exitCode).toBe(0);
    await server.stop();
  });

  test("DEBUG SEGFAULT crashes the server, and must be enabled", async () => {
    const closed = await startServer();
    const client = await closed.connect();
    expect(String(await client.call("DEBUG", "SEGFAULT"))).toContain("DEBUG command not allowed");
    await closed.stop();
    const open = await startServer({ args: ["--enable-debug-command", "local"] });
    const other = await open.connect();
    other.send("DEBUG SEGFAULT\r\n");
    await open.process.exited;
    expect(open.process.exitCode).not.toBe(0);
    await open.stop();
  });
});

describe("the process", () => {
  test("has address and port in its title", async () => {
    await withServer({ args: ["--bind", "127.0.0.1"] }, async (server) => {
      const text = readFileSync(`/proc/${server.pid}/cmdline`, "latin1").replace(/\0+$/, "");
      expect(text).toBe(`${atollCommand()[0]} 127.0.0.1:${server.port}`);
    });
  });

  test("daemonize starts a separate process with a pid file", async () => {
    const directory = mkdtempSync(join(tmpdir(), "atoll-daemon-"));
    const port = freePort();
    const config = join(directory, "redis.conf");
    const pidFile = join(directory, "atoll.pid");
    const logFile = join(directory, "atoll.log");
    writeFileSync(
      config,
      `port ${port}\ndaemonize yes\npidfile ${pidFile}\nlogfile ${logFile}\ndir ${directory}\n`,
    );
    const child = Bun.spawn([...atollCommand(), config], { stdout: "ignore", stderr: "ignore" });
    expect(await child.exited).toBe(0);
    await until(() => existsSync(pidFile));
    const pid = Number(readFileSync(pidFile, "utf8"));
    expect(pid).not.toBe(child.pid);
    await until(() => readFileSync(logFile, "utf8").includes("Ready to accept connections"));
    const client = await RespClient.connect({ port });
    expect(await client.call("PING")).toBe("PONG");
    process.kill(pid, "SIGTERM");
    await client.untilClosed();
    await until(() => !existsSync(pidFile));
    expect(readFileSync(logFile, "utf8")).toContain(`${pid}:M`);
    rmSync(directory, { recursive: true });
  });

  test("--version and --help", async () => {
    const version = Bun.spawnSync([...atollCommand(), "server", "--version"]);
    expect(version.stdout.toString()).toMatch(/^Redis server v=7\.4\.0 .*bits=64 /);
    expect(version.exitCode).toBe(0);
    const help = Bun.spawnSync([...atollCommand(), "server", "--help"]);
    expect(help.stdout.toString()).toStartWith("Usage: ");
  });
});
