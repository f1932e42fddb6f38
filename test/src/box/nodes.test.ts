import { expect, spyOn, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { atollVersion, previousRelease } from "../../../src/base/version.ts";
import { DiskWatch } from "../../../src/box/disk.ts";
import * as nodeConfig from "../../../src/box/node-config.ts";
import { BoxNodes } from "../../../src/box/nodes.ts";
import { defaultText } from "../../../src/config/directives.ts";
import { Secret } from "../../../src/secret/secret.ts";
import { freePorts } from "../../support/run/ports.ts";
import { until } from "../../support/servers/server.ts";
import { boxOptions, boxRecord, folders } from "../../support/site/box-folder.ts";

const newFolder = folders();

/** Starts one node that gives the same reply to everything. Returns what the box has printed and seen when it says `words`. */
async function runUntil(
  words: string,
  port: number,
  options: string[] = [],
  reply = "WRONGPASS no",
) {
  const script = `Bun.listen({ hostname: "127.0.0.1", port: ${port}, socket: { data(client) {
    client.write("-${reply}\\r\\n");
  } } });`;
  let printed = "";
  const all = boxOptions("--port", String(port), "--bind", "127.0.0.1", ...options);
  const nodes = new BoxNodes(all, newFolder(), {
    serverCommand: () => [process.execPath, "-e", script],
    secrets: () => [new Secret("a secret")],
    print: (text) => {
      printed += text;
    },
    onNews() {},
  });
  try {
    nodes.follow({ ...boxRecord(), nodeCount: 1 });
    const isPrinted = async () => (await nodes.poll()) && printed.includes(words);
    await until(isPrinted, 30_000, () => printed);
    const { absent } = await nodes.poll();
    return { printed, absent };
  } finally {
    await nodes.stop();
  }
}

test("a new node that refuses the box is reported once, but not while it starts", async () => {
  const port = freePorts(1);
  const name = `127.0.0.1:${port}`;
  const { printed, absent } = await runUntil("runs, but", port);
  expect(printed).toStartWith(`Node ${name} runs, but ${name} replied to AUTH: WRONGPASS no; see `);
  expect(printed.split("runs, but")).toHaveLength(2);
  expect(absent).toMatchObject([{ port, isBusy: undefined }]);
});

test("the box reports a node that is stuck in a script", async () => {
  const port = freePorts(1);
  const { absent } = await runUntil("runs, but", port, [], "BUSY Redis is busy running a script.");
  expect(absent).toMatchObject([{ port, reason: "down", isBusy: true }]);
});

test("a member is not told to choose another --port, but may choose another plain port", async () => {
  const port = freePorts(2);
  using _ = Bun.listen({ hostname: "127.0.0.1", port, socket: { data() {} } });
  const inUse = "is in use; stop the program that uses it";
  expect((await runUntil(inUse, port)).printed).not.toContain("choose");
  expect((await runUntil(inUse, port + 1, ["--plain-port", String(port)])).printed).toContain(
    `${inUse}, or choose another --plain-port`,
  );
});

test("the disk is suspected once when a running node stops answering", async () => {
  const options = boxOptions("--port", String(freePorts(1)), "--bind", "127.0.0.1");
  const nodes = new BoxNodes(options, newFolder(), {
    serverCommand: () => ["sh", "-c", "exec sleep 600"],
    secrets: () => [new Secret("a secret")],
    print() {},
    onNews() {},
  });
  await using _ = { [Symbol.asyncDispose]: () => nodes.stop() };
  nodes.follow({ ...boxRecord(), nodeCount: 1 });
  await until(() => nodes.running.length === 1);
  using trouble = spyOn(DiskWatch.prototype, "trouble").mockReturnValue(undefined);
  for (const seen of ["silent", "loading", "silent", "silent"]) {
    nodes.linkOf(options.port).poll = async () => seen;
    await nodes.poll();
  }
  expect(trouble.mock.calls.map(([, isSuspect]) => isSuspect)).toEqual([false, false, true, false]);
});

test("a change of users alone rewrites only the shared file of a running node", async () => {
  const options = boxOptions("--port", String(freePorts(1)), "--bind", "127.0.0.1");
  const nodes = new BoxNodes(options, newFolder(), {
    serverCommand: () => ["sh", "-c", "exec sleep 600"],
    secrets: () => [new Secret("a secret")],
    print() {},
    onNews() {},
  });
  await using _ = { [Symbol.asyncDispose]: () => nodes.stop() };
  const record = { ...boxRecord(), nodeCount: 1 };
  nodes.follow(record);
  await until(() => nodes.running.length === 1);
  using writes = spyOn(nodeConfig, "writeNodeConfig");
  const texts = ["user ann on", "user bob on", "hz 20\nuser bob on"];
  const read = (name: string) => readFileSync(join(nodes.running[0].place.directory, name), "utf8");
  const results = texts.map((text, at) => {
    const version = { number: at + 1, runId: "run" };
    nodes.follow({ ...record, shared: { promised: version, version, text, editIds: [] } });
    return [writes.mock.calls.length, JSON.parse(read("shared.json")).users[0][0]];
  });
  expect(results).toEqual([
    [1, "ann"],
    [1, "bob"],
    [2, "bob"],
  ]);
  expect(read("redis.conf")).toContain("hz 20");
});

test.each([
  [atollVersion, false],
  [previousRelease, true],
])("whether an adopted node of release %s is restarted", async (release, isRestarted) => {
  const options = boxOptions("--port", String(freePorts(1)), "--bind", "127.0.0.1");
  const nodes = new BoxNodes(options, newFolder(), {
    serverCommand: () => ["sh", "-c", "exec sleep 600"],
    secrets: () => [new Secret("a secret")],
    print() {},
    onNews() {},
  });
  await using _ = { [Symbol.asyncDispose]: () => nodes.stop() };
  nodes.follow({ ...boxRecord(), nodeCount: 1 });
  await until(() => nodes.running.length === 1);
  nodes["adopted"].set(nodes.running[0], "unchecked");
  using terminate = spyOn(nodes.running[0], "terminate").mockReturnValue(undefined);
  const link = nodes.linkOf(options.port);
  link.poll = async () => ({ port: options.port, site: {} });
  link.call = async (_command, _word, ...names) => ({
    text: `atoll_version:${release}\r\n`,
    items: names.flatMap((name) => [{ text: name }, { text: defaultText(name) }]),
  });
  const [node] = (await nodes.poll()).nodes;
  expect([terminate.mock.calls.length > 0, node.causes?.[0].code === "node-outdated"]).toEqual([
    isRestarted,
    isRestarted,
  ]);
});
