import { expect, test } from "bun:test";
import { appendFileSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  hasOwnPassword,
  settingsProblem,
  writeNodeConfig,
} from "../../../../../src/cli/up/box/node-config.ts";
import { placesOf } from "../../../../../src/cli/up/box/nodes.ts";
import { boxOptions, boxRecord, folders } from "../../../../support/box-folder.ts";

const newFolder = folders();

/** Returns the lines of the second node. */
function write(directory: string, ...words: string[]): string[] {
  const options = boxOptions(...words);
  writeNodeConfig(placesOf(directory, options, 2)[1]!, options, boxRecord(options.shape).site);
  return readFileSync(join(directory, "7001", "redis.conf"), "utf8").split("\n");
}

test("the defaults come before site.conf, and what the site needs after it", () => {
  const lines = write(newFolder());
  const at = lines.indexOf("include ../site.conf");
  expect(lines.slice(0, at)).toEqual(
    expect.arrayContaining(["appendonly yes", "shutdown-on-sigterm failover"]),
  );
  expect(lines.slice(at)).toEqual(
    expect.arrayContaining([
      ...["port 7001", "cluster-allow-replica-migration no", "cluster-secret-users yes"],
      ...['cluster-bus-secret-file "/site.key"', `cluster-bus-site ${"f".repeat(32)}`],
    ]),
  );
  expect(lines.join("\n")).not.toMatch(/^(?:bind|cluster-(?:announce|witness|replicas-vote))/m);
});

test("options become directives", () => {
  const words = "--bind 127.0.0.2 --plain-port 6379 --witness --shards 1 --node-timeout 900";
  expect(write(newFolder(), ...words.split(" "))).toEqual(
    expect.arrayContaining([
      ...["bind 127.0.0.2", "bind-source-addr 127.0.0.2", "cluster-plain-port 6380"],
      ...["cluster-witness yes", "cluster-replicas-vote yes", "cluster-node-timeout 900"],
    ]),
  );
});

test("after a move and with other options, only the added lines remain", () => {
  const directory = newFolder();
  write(directory, "--bind", "127.0.0.2", "--plain-port", "6379");
  appendFileSync(join(directory, "7001", "redis.conf"), "maxmemory 1gb\n");
  const moved = join(newFolder(), "moved");
  renameSync(directory, moved);
  const lines = write(moved);
  expect(
    lines.filter((line) => /^(?:bind|dir|include|maxmemory|cluster-plain)/.test(line)),
  ).toEqual(["maxmemory 1gb", `dir "${moved}/7001"`, "include ../site.conf"]);
  expect(write(moved)).toEqual(lines);
});

test.each([
  ["--port 1", 'port cannot be set in the options after "--": use --port of atoll up'],
  ["--maxmemory 1gb --DIR /", "dir cannot be set"],
  ["--cluster-bus-secret-file x", "follows from --secret-file"],
  ["--daemonize yes", "use --detach"],
  ["--maxmemory lots", "argument must be a memory value"],
  ["--maxmemoyr 1", "Did you mean '--maxmemory'?"],
  ["my.conf", "a file's lines belong in"],
])("the server option %s is refused", (words, reason) => {
  expect(settingsProblem(newFolder(), boxOptions("--", ...words.split(" ")))).toContain(reason);
});

test("site.conf and what it includes are checked as a node would read them", () => {
  const directory = newFolder();
  const problem = (text: string): string | undefined => {
    writeFileSync(join(directory, "site.conf"), text);
    return settingsProblem(directory, boxOptions("--", "--requirepass", "--port"));
  };
  expect(problem("maxmemory 1gb\n# port 1\nlogfile own.log\n")).toBeUndefined();
  expect(problem("\nmaxmemory lots\n")).toContain("at line 2");
  writeFileSync(join(directory, "more.conf"), "  BIND 127.0.0.1\r\n");
  expect(problem("include ../more.conf")).toStartWith(
    `bind cannot be set in ${directory}/more.conf`,
  );
});

test("the operator's own password is noticed", () => {
  const directory = newFolder();
  expect(hasOwnPassword(boxOptions("--dir", directory))).toBe(false);
  expect(hasOwnPassword(boxOptions("--dir", directory, "--", "--requirepass", "p"))).toBe(true);
  writeFileSync(join(directory, "site.conf"), "user default on >p ~* +@all\n");
  expect(hasOwnPassword(boxOptions("--dir", directory))).toBe(true);
});
