import { expect, test } from "bun:test";
import { wordsOf } from "../../../../src/box/option-table.ts";
import { parseUpArguments } from "../../../../src/cli/up/options.ts";
import { boxOptions } from "../../../support/site/box-folder.ts";

const secret = ["--secret-file", "f"];

test("the defaults", () => {
  expect(boxOptions()).toEqual({
    list: ["a:7000", "b:7000", "c:7000"],
    port: 7000,
    isWitness: false,
    shape: {},
    nodeTimeoutMs: 5000,
    hasDefaultTimeout: true,
    secretFile: "/site.key",
    directory: "atoll-data",
    detach: false,
    bind: undefined,
    plainPort: undefined,
    dashboardPort: undefined,
    serverArguments: [],
  });
});

test("the list takes names and addresses, with spaces, and in several options", () => {
  const words = [" Box1.Example , 192.0.2.1:7100,", "[2001:DB8:0::1]:7200 [::1]", "fe80:0::2"];
  const { list } = boxOptions("--port", "8000", ...words.flatMap((word) => ["--join", word]));
  expect(list.slice(3)).toEqual([
    "box1.example:8000",
    "192.0.2.1:7100",
    "[2001:db8::1]:7200",
    "[::1]:8000",
    "[fe80::2]:8000",
  ]);
});

test("a password for clients does not become that of the replicas", () => {
  expect(boxOptions("--", "--requirepass", "p").serverArguments).toEqual(["--requirepass", "p"]);
});

test.each([
  [["--join", "a,b,c"], "--join needs --secret-file"],
  [["--join", "a", "--sentinel-port", "26379", ...secret], "--sentinel-port needs --plain-port"],
  [["--join", "a", "--sentinel-name", "shop", ...secret], "--sentinel-name needs --sentinel-port"],
  [
    ["--join", "a", "--witness", "--sentinel-port=1", "--sentinel-name=a b", ...secret],
    'not "a b"',
  ],
  [["--sentinel-port", "26379"], "--sentinel-port needs --join"],
  [["--plain-socket", "s"], "--plain-socket needs --join"],
  [["--join", " , ", ...secret], "--join needs the names"],
  [["--join", "a,b,A:7000", ...secret], "--join names a:7000 twice"],
  [["--join", "a:0", ...secret], 'the port of "a:0" in --join must be'],
  [["--join", "a:", ...secret], 'the port of "a:" in --join must be'],
  [["--join", "a:60000", ...secret], "from 1 to 55535"],
  ...["192.0.2.300", "192.0.2", "0.0.0.0", "[a]", "[::1", "redis://a:1", "a;b", ":1"].map(
    (entry) => [["--join", entry, ...secret], `"${entry}" in --join is not the name or address`],
  ),
  [["--join", "a,", "b", ...secret], 'unexpected argument "b"'],
  [["--join", "a", ...secret, "--bind", "a"], "--bind must be an IP address"],
  [["--join", "a", ...secret, "--bind", "0.0.0.0"], "--bind must be an address that"],
  [["--join", "a", ...secret, "--tls"], "--tls cannot be used with --join"],
  [["--join", "a", ...secret, "--sentinel"], "--sentinel cannot be used with --join"],
  [["--join", "a", ...secret, "--nodes", "6"], "--nodes cannot be used with --join"],
  [["--join", "a", ...secret, "--host", "::1"], "--bind chooses the address"],
  [secret, "--secret-file needs --join"],
  [["--bind", "::1"], "--host sets the address"],
  [["--witness"], "--witness needs --join"],
] as [string[], string][])("%j is refused", (words, reason) => {
  expect(parseUpArguments(words)).toMatchObject({
    kind: "error",
    reason: expect.stringContaining(reason),
  });
});

test("a chosen node timeout stays chosen at the next start, even if it equals the default", () => {
  const options = boxOptions("--node-timeout", "5s");
  expect(options.hasDefaultTimeout).toBe(false);
  expect(wordsOf(options)).toContain("--node-timeout");
  expect(wordsOf(boxOptions())).not.toContain("--node-timeout");
});
