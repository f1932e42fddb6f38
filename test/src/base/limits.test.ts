/** What clients and files can make the host keep is bounded, on a node that plans for 512 MB. */

import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseAclFile } from "../../../src/acl/files.ts";
import { latin1 } from "../../../src/base/bytes/bytes.ts";
import { Configuration } from "../../../src/config/configuration.ts";
import { loadConfiguration } from "../../../src/config/load.ts";
import { configEnvironment } from "../../../src/io/files/disk.ts";
import { encodeCommand } from "../../support/clients/resp-client.ts";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";
import { folders } from "../../support/site/box-folder.ts";

const megabyte = 2 ** 20;
const budgetBytes = 416 * megabyte;

function start() {
  const node = wholeNode();
  const machine = { source: "cgroup", bytes: 512 * megabyte, shares: 1 } as const;
  node.diagnostics.memoryWatch.setBounds(machine, undefined);
  const connect = () => {
    const user = linkClient(node);
    return (...words: string[]): string => {
      const bytes = encodeCommand(words.map(latin1));
      for (let at = 0; at < bytes.length; at += 65_536) {
        node.execution.receive(user.client, bytes.subarray(at, at + 65_536));
      }
      return user.say();
    };
  };
  return { node, connect, call: connect() };
}

/** Returns how many calls succeed, and the first error. */
function untilRefused(countMax: number, attempt: (index: number) => string): [number, string] {
  for (let index = 0; index < countMax; index++) {
    const reply = attempt(index);
    if (reply.startsWith("-")) return [index, reply];
  }
  return [countMax, ""];
}

const script = (index: number, bytes = megabyte) => `return #'${String(index).padEnd(bytes, "x")}'`;

test("250 different scripts of 1 MB leave only the last few in the cache", () => {
  const { node, call } = start();
  let luaBytes = 0;
  for (let index = 0; index < 250; index++) {
    expect(call("EVAL", script(index), "0")).toBe(`:${megabyte}\r\n`);
    luaBytes = Math.max(luaBytes, node.scripts.luaBytes);
  }
  expect(node.scripts.count).toBe(6);
  expect(luaBytes).toBeLessThan(budgetBytes / 8);
  expect(call("EVAL", script(0, 8 * megabyte), "0")).toBe(`:${8 * megabyte}\r\n`);
  expect(node.scripts.textBytes).toBe(0);
});

test("Lua's memory is given up after a script that has needed much of a small machine", () => {
  const { node, call } = start();
  call("EVAL", "local t = {} for i = 1, 45 do t[i] = string.rep('x', 2^20) .. i end", "0");
  expect(node.scripts.luaBytes).toBe(0);
});

test("SCRIPT LOAD is refused at the limit, until SCRIPT FLUSH", () => {
  const { call } = start();
  const [count, refusal] = untilRefused(20, (index) => call("SCRIPT", "LOAD", script(index)));
  expect([count, refusal]).toEqual([6, expect.stringContaining("-OOM Loaded scripts may take")]);
  expect(call("SCRIPT", "LOAD", script(0))).toStartWith("$40");
  call("SCRIPT", "FLUSH");
  expect(call("SCRIPT", "LOAD", script(7))).toStartWith("$40");
});

test("libraries are refused when their code or their variables exceed the limit", () => {
  const { call } = start();
  const load = (index: number, body: string) => {
    const code = `#!lua name=l${index}\n${body}\nredis.register_function('f${index}', function() return #kept end)`;
    return call("FUNCTION", "LOAD", "REPLACE", code);
  };
  const long = `local kept = '' --${"x".repeat(megabyte)}`;
  expect(untilRefused(20, (index) => load(index, long))).toEqual([
    6,
    expect.stringContaining("The code of all"),
  ]);
  expect(load(0, long)).toBe("$2\r\nl0\r\n");
  call("FUNCTION", "FLUSH");
  const doubling = (index: number) =>
    `local kept = '${index % 10}' for i = 1, 23 do kept = kept .. kept end`;
  expect(untilRefused(10, (index) => load(index, doubling(index)))).toEqual([
    6,
    expect.stringContaining("The variables of all"),
  ]);
  expect(call("FCALL", "f0", "0")).toBe(`:${8 * megabyte}\r\n`);
});

test("users are refused at the limit, but can still be disabled and removed", () => {
  const { call } = start();
  const keys = `~${"k".repeat(100_000)}`;
  const add = (index: number) => call("ACL", "SETUSER", `u${index}`, "on", keys);
  expect(untilRefused(100, add)).toEqual([33, expect.stringContaining("All users together")]);
  expect(call("ACL", "SETUSER", "u0", "off", ">password")).toBe("+OK\r\n");
  call("ACL", "DELUSER", "u1", "u2");
  expect(add(1)).toBe("+OK\r\n");
  expect(call("ACL", "SETUSER", "n".repeat(megabyte))).toContain("The name and rules of a user");
});

test("the prefixes of all tracking clients share half of the clients' memory", () => {
  const { connect } = start();
  const prefix = "p".repeat(megabyte - 10);
  const calls = Array.from({ length: 250 }, connect);
  const track = (index: number) =>
    calls[index]("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", prefix + index);
  const [count, refusal] = untilRefused(250, track);
  expect(refusal).toStartWith("-OOM");
  expect(count * megabyte).toBeLessThan(budgetBytes / 2);
  for (const index of [0, 1]) calls[index]("CLIENT", "TRACKING", "OFF");
  expect(track(count)).toBe("+OK\r\n");
});

test.each([
  ["CLIENT SETNAME", 1024],
  ["HELLO 2 SETNAME", 1024],
  ["CLIENT SETINFO lib-name", 1024],
  ["CONFIG SET masteruser", 256 * 1024],
])("%s takes at most %i bytes", (command, bytes) => {
  const { call } = start();
  expect(call(...command.split(" "), "n".repeat(bytes))).not.toStartWith("-");
  expect(call(...command.split(" "), "n".repeat(bytes + 1))).toContain(
    `longer than ${bytes} bytes`,
  );
});

const newFolder = folders();

function loadFile(textOf: (path: string) => string) {
  const directory = newFolder();
  const path = join(directory, "redis.conf");
  writeFileSync(path, textOf(path));
  const environment = configEnvironment(() => true);
  return loadConfiguration(new Configuration({ directory, isSentinel: false }, { environment }), {
    path,
  });
}

test("a configuration line of 20 MB is refused before it is parsed", () => {
  expect(loadFile(() => `port 1\nwrong ${"x".repeat(20e6)}\n`)).toMatchObject({
    code: "unreadable",
    reason: expect.stringContaining("line 2 is longer than"),
  });
});

test("included files count together", () => {
  expect(loadFile((path) => `#${"x".repeat(megabyte)}\ninclude ${path}\n`)).toMatchObject({
    code: "unreadable",
    reason: expect.stringContaining("included files are larger than"),
  });
});

// Release 0.5.0 had none of these limits, so they must not keep out what it has stored.

const manyKeys = Array.from({ length: 100 }, (_, index) => `~${index}${"k".repeat(30_000)}`);

test("a configuration opens although its users exceed the limits of a line and of a file", () => {
  const lines = Array.from(
    { length: 6 },
    (_, index) => `user u${index} on ${manyKeys.join(" ")}\n`,
  );
  expect(loadFile(() => `port 1\n${lines.join("")}`)).toBeUndefined();
});

test("users that were loaded above the limits can be disabled, and get another password", () => {
  const { node, call } = start();
  const large = `user large on ${manyKeys.join(" ")}\nuser larger on ${manyKeys.join(" ")} ~more`;
  const users = parseAclFile(
    "acl",
    `user default on nopass +@all\nuser small on\n${large}\n`,
    "resetchannels",
    () => {},
  );
  expect(users.ok && node.access.replaceUsers(users.value)).toBe(true);
  expect(call("ACL", "SETUSER", "large", "off")).toBe("+OK\r\n");
  expect(call("ACL", "SETUSER", "small", ">password")).toBe("+OK\r\n");
  expect(call("ACL", "SETUSER", "new")).toContain("All users together");
});

test("a restore brings back libraries that exceed the limits", () => {
  const { call } = start();
  const large = "local kept = 'x' for i = 1, 26 do kept = kept .. kept end";
  const codeOf = (name: string, body: string) =>
    `#!lua name=${name}\n${body}\nredis.register_function('${name}', function() return #kept end)`;
  call("CLIENT", "RESTORING", "ON");
  expect(call("FUNCTION", "LOAD", codeOf("a", `--${"x".repeat(7 * megabyte)}`))).toBe(
    "$1\r\na\r\n",
  );
  expect(call("FUNCTION", "LOAD", codeOf("b", large))).toBe("$1\r\nb\r\n");
  call("CLIENT", "RESTORING", "OFF");
  expect(call("FUNCTION", "LOAD", codeOf("c", ""))).toContain("The code of all");
});
