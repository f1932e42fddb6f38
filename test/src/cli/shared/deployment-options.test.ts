import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { deploymentOptions, readAccess } from "../../../../src/cli/shared/deployment-options.ts";
import { parseArguments } from "../../../../src/cli/shared/option-table.ts";
import { newSecretText } from "../../../../src/secret/secret.ts";

const accessOf = (line: string, options = {}) =>
  readAccess(parseArguments({ options: deploymentOptions }, line.split(" ")).values, options);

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

test("the password of a secret is neither for sentinels nor for atoll sentinel check", async () => {
  using stack = new DisposableStack();
  const folder = stack.adopt(mkdtempSync(`${tmpdir()}/atoll-access-`), (path) =>
    rmSync(path, { recursive: true }),
  );
  writeFileSync(`${folder}/secret`, newSecretText(), { mode: 0o600 });
  const line = `--secret-file ${folder}/secret`;
  const { password, sentinels } = await accessOf(line);
  expect(password).toBeString();
  expect(sentinels.password).not.toBe(password);
  expect((await accessOf(line, { logsInWithSecret: false })).password).not.toBe(password);
});
