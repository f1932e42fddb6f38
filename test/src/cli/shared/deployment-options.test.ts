import { expect, test } from "bun:test";
import { deploymentOptions, readAccess } from "../../../../src/cli/shared/deployment-options.ts";
import { parseArguments } from "../../../../src/cli/shared/option-table.ts";

const accessOf = (line: string) =>
  readAccess(parseArguments({ options: deploymentOptions }, line.split(" ")).values);

test("a bare timeout means milliseconds", async () => {
  expect((await accessOf("--timeout 20")).timeoutMs).toBe(20);
  expect((await accessOf("--timeout 20s")).timeoutMs).toBe(20_000);
});

test("servers and sentinels have separate logins", async () => {
  expect(await accessOf("--user a --pass b --sentinel-password c")).toMatchObject({
    user: "a",
    password: "b",
    sentinels: { user: undefined, password: "c" },
  });
});

test("only a typed password announces that there are sentinels", async () => {
  expect((await accessOf("-a b")).expectsSentinels).toBe(false);
  expect((await accessOf("--sentinel-password c")).expectsSentinels).toBe(true);
});
