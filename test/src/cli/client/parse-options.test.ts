import { expect, test } from "bun:test";
import { Output } from "../../../../src/cli/client/output.ts";
import { parseOptions } from "../../../../src/cli/client/parse-options.ts";
import { clusterArguments } from "../../../../src/cli/cluster/short-options.ts";

const parse = (words: string[]) => parseOptions(words, new Output(), { help: "", version: "" });

test.each(["-t 120 -i 0.5 --pipe-timeout 60", "-t 2m -i 500ms --pipe-timeout 1m"])(
  "times are in seconds unless they have a unit: %s",
  (line) => {
    expect(parse(line.split(" "))).toMatchObject({
      timeoutMs: 120_000,
      intervalMs: 500,
      pipeTimeoutSeconds: 60,
    });
  },
);

test.each(["2000", "2s"])("the cluster manager's --timeout %s is two seconds", (time) => {
  const { cluster } = parse(clusterArguments(["fix", "box:1", "--timeout", time]));
  expect(cluster.options.get("timeout")).toBe("2000");
});

test("--password is an option before the address of call, and an argument after it", () => {
  const line = "call --no-auth-warning --password x box:1 echo y";
  expect(parse(clusterArguments(line.split(" "))).password).toBe("x");
  const args = ["box:1", "set", "--password", "y"];
  expect(parse(clusterArguments(["call", ...args])).cluster.args).toEqual(args);
});
