import { afterAll, expect, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { appendFileSync, chmodSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { clientsPassword } from "../../../src/secret/derived.ts";
import { newSecretText } from "../../../src/secret/secret.ts";
import { readSecrets } from "../../../src/secret/secret-file.ts";
import { atollCommand } from "../../support/servers/server.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-secret-"));
afterAll(() => rmSync(directory, { recursive: true }));

function run(words: string) {
  const command = ["sh", "-c", `umask 022; "$@" secret ${words}`, "sh", ...atollCommand()];
  const { exitCode, stdout, stderr } = Bun.spawnSync(command, { cwd: directory });
  return [exitCode, String(stdout), String(stderr)];
}

test("a new file becomes private, and the password is that of its last secret", () => {
  const path = join(directory, "site.key");
  expect(run("> site.key")).toEqual([0, "", ""]);
  expect(statSync(path).mode & 0o777).toBe(0o600);
  chmodSync(path, 0o644);
  expect(run(">> site.key")).toEqual([0, "", expect.stringContaining("all users can read")]);
  const password = clientsPassword(readSecrets(path).secrets[1]);
  expect(run("--password site.key")).toEqual([0, `${password}\n`, ""]);
  appendFileSync(path, newSecretText());
  expect(run("--password site.key")).toEqual([1, "", expect.stringContaining("has 3 secrets")]);
});

test("--ca prints the same each time, and the newest authority first", () => {
  run("> two.key");
  run(">> two.key");
  const [, text] = run("--ca two.key");
  expect(run("--ca two.key")).toEqual([0, text, ""]);
  const first = new X509Certificate(text);
  expect(first.subject).toEndWith(readSecrets(join(directory, "two.key")).secrets[1].fingerprint);
  expect([first.verify(first.publicKey), text.match(/BEGIN/g).length]).toEqual([true, 2]);
});
