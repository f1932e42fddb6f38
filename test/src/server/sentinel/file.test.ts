/** What a sentinel saves when its file includes others, and where it cannot save. */

import { afterEach, expect, test } from "bun:test";
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { missingProgram, unless } from "../../../support/run/needs.ts";
import { freePort } from "../../../support/run/ports.ts";
import { spawnServer, startServer } from "../../../support/servers/server.ts";

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

function newFile(name: string, text: string): { directory: string; path: string } {
  const directory = mkdtempSync(join(tmpdir(), "atoll-sentinel-"));
  cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
  writeFileSync(join(directory, name), text);
  return { directory, path: join(directory, name) };
}

async function start(config: string) {
  const server = await startServer({ config, args: ["--sentinel"] });
  const client = await server.connect();
  cleanups.push(
    () => server.stop(),
    () => client.close(),
  );
  return {
    server,
    run: async (line: string) => String(await client.call("SENTINEL", ...line.split(" "))),
    text: () => readFileSync(join(server.directory, "redis.conf"), "latin1"),
  };
}

const monitorLine = (name: string): string =>
  `sentinel monitor ${name} 127.0.0.1 ${freePort()} 2\n`;

test("a setting of an included file that goes back to its default stays there", async () => {
  const lines = [
    "parallel-syncs m 3",
    "auth-pass m p",
    "rename-command m CONFIG c",
    "announce-port 5",
  ];
  const included = `loglevel verbose\n${lines.map((line) => `sentinel ${line}\n`).join("")}`;
  const first = await start(
    `loglevel debug\n${monitorLine("m")}include ${newFile("a", included).path}\n`,
  );
  expect(await first.run("set m auth-pass  parallel-syncs 1 rename-command config config")).toBe(
    "OK",
  );
  expect(await first.run("config set announce-port 0 loglevel notice")).toBe("OK");
  const next = await start(first.text());
  expect(await next.run("master m")).toContain("parallel-syncs,1");
  expect(await next.run("config get announce-port loglevel")).toBe(
    "announce-port,0,loglevel,notice",
  );
  expect(next.text()).toContain(
    'sentinel auth-pass m ""\nsentinel rename-command m CONFIG CONFIG\n',
  );
});

test("REMOVE is refused for a group that an included file names", async () => {
  const { path } = newFile("a", "sentinel sentinel-user n\nsentinel auth-pass m p\n");
  const { run, text } = await start(`${monitorLine("m")}${monitorLine("n")}include ${path}\n`);
  expect(await run("remove m")).toContain(`ERR This master is named in line 2 of ${path}`);
  expect(await run("remove n")).toBe("OK");
  expect(text().match(/monitor \w/g)).toEqual(["monitor m"]);
});

test("CONFIG SET loglevel applies at once, and is saved in its place", async () => {
  const { server, run, text } = await start("loglevel warning\n# end\n");
  expect(await run("config get loglevel")).toBe("loglevel,warning");
  expect(await run("config set loglevel debug announce-port x")).toContain("Invalid value 'x'");
  expect(await run("config set loglevel x")).toContain("Invalid value 'x'");
  expect(await run("config get loglevel")).toBe("loglevel,warning");
  expect(await run("config set loglevel NOTICE")).toBe("OK");
  expect(text()).toStartWith("loglevel notice\n# end\n");
  await run("flushconfig");
  await server.untilLogged("configuration saved on disk");
});

const isRoot = process.getuid?.() === 0;
/** Without these capabilities, permissions bind root, too. */
const wrapper = isRoot ? ["setpriv", "--bounding-set", "-dac_override"] : [];

unless(missingProgram(...wrapper.slice(0, 1)), test)(
  "a read-only directory is named as the reason",
  async () => {
    const { directory } = newFile("redis.conf", "");
    chmodSync(directory, 0o555);
    cleanups.push(() => chmodSync(directory, 0o755));
    const server = await spawnServer({ directory, wrapper, config: "\n", args: ["--sentinel"] });
    cleanups.push(() => server.stop());
    await server.outputEnded;
    expect(server.log).toMatch(/The directory of .*redis.conf is not writable: Permission denied/);
    expect(await server.process.exited).toBe(1);
  },
);
