/** Tests which command lines are kept out of the client's history because they contain secrets. */
import { expect, test } from "bun:test";
import { hasSecret } from "../../../src/commands/secrets.ts";

test("commands with passwords are not kept", () => {
  const lines = [
    "auth x",
    "acl setuser x",
    "config set requirepass x",
    "config set maxmemory 1 masterauth x",
    "config set tls-key-file-pass x",
    "config set http-rest-token x",
    "sentinel set group auth-pass x",
    "sentinel config set sentinel-pass x",
    "acl resttoken u p",
    "hello 3 auth u p",
    "migrate h 1 k 0 1 auth x",
    `config set cluster-bus-secret-file atoll1-${"5f".repeat(32)}`,
    "config set cluster-bus-secret-file atoll1-5f.key",
    "config set maxmemory 1",
    "migrate h 1 k 0 1 keys auth",
    "get auth",
  ];
  const secret = lines.filter((line) => hasSecret(line.split(" ")));
  expect(secret).toEqual(lines.slice(0, 12));
});
