import { afterEach, beforeEach, expect, test } from "bun:test";
import { appendFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { exposureProblem } from "../../../../src/cli/up/exposure.ts";
import { type Layout, writeLayout } from "../../../../src/cli/up/layout.ts";
import { readSecrets } from "../../../../src/secret/secret-file.ts";

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "atoll-exposure-"));
});

afterEach(() => rmSync(directory, { recursive: true, force: true }));

const cluster: Layout = { nodes: 6, replicas: 2, port: 7000, host: "10.0.0.5", formed: true };

test.each([
  [[], true],
  [["--requirepass", ""], true],
  [["--protected-mode", "no", "--protected-mode", "yes"], true],
  [["--requirepass", "word"], false],
  [["--protected-mode", "no"], false],
])("on a network address, the arguments %j are refused: %p", (words, isRefused) => {
  expect(exposureProblem(directory, cluster, words) !== undefined).toBe(isRefused);
});

test("a loopback address needs no password", () => {
  expect(exposureProblem(directory, { ...cluster, host: "127.0.0.2" }, [])).toBeUndefined();
});

test("the files keep protected mode, and close the bus with a secret", () => {
  writeLayout(directory, cluster, 5000);
  const text = readFileSync(join(directory, "7000", "redis.conf"), "utf8");
  expect(text).not.toContain("protected-mode");
  expect(text).toContain("cluster-bus-secret-file ../bus.key\n");
  expect(readSecrets(join(directory, "bus.key"))).toHaveProperty("secrets");
});

test("the line that earlier releases wrote is no choice of the user", () => {
  writeLayout(directory, cluster, 5000);
  appendFileSync(join(directory, "7000", "redis.conf"), "protected-mode no\n");
  expect(exposureProblem(directory, cluster, [])).toContain("--requirepass PASSWORD");
});

test("a Sentinel setup may use its stored password, but not remove it", () => {
  const setup: Layout = { ...cluster, sentinel: true };
  writeLayout(directory, setup, 5000);
  appendFileSync(join(directory, "7000", "redis.conf"), "requirepass word\n");
  expect(exposureProblem(directory, setup, [])).toBeUndefined();
  expect(exposureProblem(directory, setup, ["--requirepass", ""])).toBeDefined();
  expect(exposureProblem(directory, { ...setup, formed: false }, [])).toBeDefined();
});
