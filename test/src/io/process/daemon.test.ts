/** `daemonize yes`: what the process in the background gets, and what the starting one reports. */
import { afterAll, describe, expect, test } from "bun:test";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RespClient } from "../../../support/clients/resp-client.ts";
import { freePort } from "../../../support/run/ports.ts";
import { atollCommand, until } from "../../../support/servers/server.ts";

const root = mkdtempSync(join(tmpdir(), "atoll-daemon-"));
afterAll(() => rmSync(root, { recursive: true }));

function freshDirectory(): string {
  return mkdtempSync(join(root, "d-"));
}

/** Runs the starting process until it exits. */
async function run(
  words: readonly string[],
  {
    input = "",
    ...options
  }: { readonly argv0?: string; readonly input?: string; readonly cwd: string },
): Promise<{ code: number; text: string }> {
  const streams = { stdin: Buffer.from(input), stdout: "pipe", stderr: "pipe" } as const;
  const child = Bun.spawn([...atollCommand(), ...words], { ...options, ...streams });
  const texts = await Promise.all([child.stdout.text(), child.stderr.text()]);
  return { code: await child.exited, text: texts.join("") };
}

describe("daemonize", () => {
  /** Starts a daemon with these configuration lines, and runs `body` while the server is running. */
  async function withDaemon(
    lines: string,
    body: (client: RespClient, pid: number) => Promise<void>,
    start: { readonly words?: readonly string[]; readonly input?: string; readonly cwd: string },
  ): Promise<void> {
    const port = freePort();
    const pidFile = join(start.cwd, "daemon.pid");
    writeFileSync(
      join(start.cwd, "redis.conf"),
      `port ${port}\ndaemonize yes\npidfile ${pidFile}\nsave ""\n${lines}`,
    );
    const words = ["redis.conf", ...(start.words ?? [])];
    const { code, text } = await run(words, { ...start, argv0: "redis-server" });
    expect({ code, text }).toEqual({ code: 0, text: "" });
    // Does not wait: after exit code 0 the server must be ready.
    const client = await RespClient.connect({ port });
    const pid = Number(readFileSync(pidFile, "utf8"));
    try {
      await body(client, pid);
    } finally {
      client.close();
      process.kill(pid, "SIGTERM");
      await until(() => !existsSync(pidFile));
    }
  }

  test("resolves paths in the directory where it was started, whatever 'dir' is", async () => {
    const cwd = freshDirectory();
    mkdirSync(join(cwd, "data"));
    writeFileSync(join(cwd, "more.conf"), "maxclients 77\n");
    await withDaemon(
      "include more.conf\ndir data\n",
      async (client) => {
        expect(await client.call("CONFIG", "GET", "maxclients")).toEqual(["maxclients", "77"]);
        expect(await client.call("CONFIG", "GET", "dir")).toEqual(["dir", join(cwd, "data")]);
      },
      { cwd },
    );
  });

  test("gets the standard input, and has the program's name", async () => {
    const body = async (client: RespClient, pid: number) => {
      expect(await client.call("CONFIG", "GET", "maxclients")).toEqual(["maxclients", "66"]);
      expect(readFileSync(`/proc/${pid}/comm`, "utf8")).toBe("redis-server\n");
      expect(readFileSync(`/proc/${pid}/cmdline`, "utf8")).toStartWith("redis-server ");
    };
    await withDaemon("", body, { cwd: freshDirectory(), words: ["-"], input: "maxclients 66\n" });
  });

  test("reports a failed start with the reason", async () => {
    const cwd = freshDirectory();
    writeFileSync(join(cwd, "dump.rdb"), "no such thing");
    const words = ["server", "--port", String(freePort()), "--daemonize", "yes"];
    const { code, text } = await run(words, { cwd });
    expect(code, text).toBe(1);
    expect(text).toContain("Wrong signature trying to load DB from file");
  });
});
