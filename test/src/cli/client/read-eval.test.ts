/** Which lines stay out of the history. */
import { expect, test } from "bun:test";
import { hasSecret } from "../../../../src/cli/client/read-eval.ts";

test("commands with passwords are not kept", () => {
  const lines = [
    "auth x",
    "acl setuser x",
    "config set requirepass x",
    "config set maxmemory 1 masterauth x",
    "config set tls-key-file-pass x",
    "hello 3 auth u p",
    "migrate h 1 k 0 1 auth x",
    "config set maxmemory 1",
    "migrate h 1 k 0 1 keys auth",
    "get auth",
  ];
  const secret = lines.filter((line) => hasSecret(line.split(" ")));
  expect(secret).toEqual(lines.slice(0, 7));
});
