/** The names that `atoll cluster` takes for its options. */
import { expect, test } from "bun:test";
import { Output } from "../../../../src/cli/client/output.ts";
import { parseOptions } from "../../../../src/cli/client/parse-options.ts";
import { clusterArguments } from "../../../../src/cli/cluster/short-options.ts";

test("options of redis-trib.rb are those of redis-cli without 'cluster-'", () => {
  const translated = (line: string): string => clusterArguments(line.split(" ")).join(" ");
  expect(translated("reshard --from a --to b --slots 1 --yes h:1")).toBe(
    "--cluster reshard --cluster-from a --cluster-to b --cluster-slots 1 --cluster-yes h:1",
  );
  expect(translated("rebalance --weight a=1 --weight b=2 --simulate h:1 -a x")).toBe(
    "--cluster rebalance --cluster-simulate h:1 -a x --cluster-weight a=1 b=2",
  );
  expect(translated("call --only-masters h:1 config get --from")).toBe(
    "--cluster call --cluster-only-masters h:1 config get --from",
  );
  expect(translated("check --password x h:1")).toBe("--cluster check --password x h:1");
  expect(translated("check --user --force h:1")).toBe("--cluster check --user --force h:1");
  for (const line of ["help", "--help", "create --help", "check h:1 -h"]) {
    expect(translated(line)).toBe("--cluster help");
  }
  expect(clusterArguments([])).toEqual(["--cluster", "help"]);
});

test("the cluster manager takes Valkey's names of options", () => {
  const parse = (words: string[]) => parseOptions(words, new Output(), { help: "", version: "" });
  const names =
    "replica only-primaries use-empty-primaries fix-with-unreachable-primaries primary-id";
  const given = (prefix: string): string[] => [
    "h:1",
    ...names.split(" ").map((name) => prefix + name),
    "id",
  ];
  for (const words of [
    ["--cluster", "fix", ...given("--cluster-")],
    clusterArguments(["fix", ...given("--")]),
  ]) {
    expect([...parse(words).cluster!.options.keys()].join(" ")).toBe(
      "slave only-masters use-empty-masters fix-with-unreachable-masters master-id",
    );
  }
  const call = parse(clusterArguments("call -n 0 h:1 incrby key -4".split(" ")));
  expect(call.cluster?.args).toEqual(["h:1", "incrby", "key", "-4"]);
});
