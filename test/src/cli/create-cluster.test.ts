/** `atoll create-cluster` with the settings of a config.sh. */
import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runAtollAs } from "../../support/clients/clients.ts";
import { freePorts } from "../../support/run/ports.ts";
import { atollCommand } from "../../support/servers/server.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-instances-"));
afterAll(() => rmSync(directory, { recursive: true }));

async function run(...words: string[]): Promise<{ code: number; text: string }> {
  const child = Bun.spawn([...atollCommand(), "create-cluster", ...words], {
    cwd: directory,
    stdin: "ignore",
    stdout: "pipe",
    stderr: "inherit",
  });
  return { text: await new Response(child.stdout).text(), code: await child.exited };
}

test("config.sh is read by bash, and one with an error is refused", async () => {
  writeFileSync(join(directory, "config.sh"), "ports=(0 1)\nPORT=$((ports[0]))\nNODES=1\n");
  expect(await run("stop")).toEqual({ code: 0, text: "Stopping 1\n" });
  writeFileSync(join(directory, "config.sh"), "PORT=0\nNODES=(\n");
  expect(await run("stop")).toEqual({ code: 1, text: "" });
});

test("a link named create-cluster runs it", async () => {
  expect((await runAtollAs("create-cluster", ["help"])).output).toContain("clean-logs");
});

test("three nodes are started, joined, asked and stopped", async () => {
  const first = freePorts(3);
  writeFileSync(
    join(directory, "config.sh"),
    `NODES=3\nREPLICAS=0\nPORT=$((${first} - 1))\nADDITIONAL_OPTIONS="--save ''"\n`,
  );
  try {
    expect((await run("start")).text).toBe(
      [0, 1, 2].map((index) => `Starting ${first + index}\n`).join(""),
    );
    // The ports are in use now.
    expect(await run("start")).toMatchObject({ code: 1 });
    const created = await run("create", "-f");
    expect(created.text).toContain("[OK] All 16384 slots covered.");
    const states = await run("call", "cluster", "info");
    expect(states.text.match(/cluster_state:ok/g)).toHaveLength(3);
  } finally {
    await run("stop");
  }
  expect(readdirSync(directory)).toContain(`nodes-${first}.conf`);
  await run("clean");
  expect(readdirSync(directory)).toEqual(["config.sh"]);
});
