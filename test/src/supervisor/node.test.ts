/** What `atoll up` shows when a node has ended. */
import { describe, expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { lineThatExplains, NodeProcess } from "../../../src/supervisor/node.ts";
import { folders } from "../../support/site/box-folder.ts";

const newFolder = folders();

describe("the log line that explains a node's end", () => {
  test("is the configuration error", () => {
    const log = [
      "",
      "*** FATAL CONFIG FILE ERROR (Redis 7.0.15) ***",
      "Reading the configuration file, at line 9",
      ">>> 'bogus \"3\"'",
      "Bad directive or wrong number of arguments",
      "",
    ].join("\n");
    expect(lineThatExplains(log)).toBe(
      "Reading the configuration file, at line 9: >>> 'bogus \"3\"': Bad directive or wrong number of arguments",
    );
  });

  test("is the wrong option, with its advice", () => {
    const lines = ["Reading the options", ">>> 'prot'", "Bad directive", "Did you mean '--port'?"];
    const log = `\n*** FATAL COMMAND LINE ERROR (Redis 7.0.15) ***\n${lines.join("\n")}\n`;
    expect(lineThatExplains(log)).toBe(lines.join(": "));
  });

  test("is the last line that looks like an error, else the last line", () => {
    expect(lineThatExplains("1:M # Could not create lock\n1:M # bye\n")).toBe(
      "1:M # Could not create lock",
    );
    expect(lineThatExplains("starting\nbye\n\n")).toBe("bye");
    expect(lineThatExplains("")).toBe("");
  });
});

test("the end of a node is reported although its pid file cannot be removed", async () => {
  const directory = newFolder();
  mkdirSync(join(directory, "atoll.pid"));
  const node = NodeProcess.start({ host: "127.0.0.1", port: 1, directory }, ["false"], []);
  expect((await node.exited).how).toBe("exit code 1");
});

test("neither an earlier process's error nor a failover explains an end", async () => {
  const place = { host: "127.0.0.1", port: 1, directory: newFolder() };
  writeFileSync(join(place.directory, "atoll.log"), "An old error\n");
  const node = NodeProcess.start(place, ["sh", "-c", "echo Failover won; echo Bad format"], []);
  expect((await node.exited).lastLine).toBe("Bad format");
});
