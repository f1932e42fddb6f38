import { expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { CommandTable } from "../../../../src/commands/table.ts";
import { withoutSecrets } from "../../../../src/node/stats/redact.ts";

const rows = new CommandTable().rows.flatMap((row) => [row, ...row.subcommands]);

// The words with an exclamation mark are the secrets.
test.each([
  ["auth", "AUTH user! password!"],
  ["acl|setuser", "ACL SETUSER user! >password!"],
  ["hello", "HELLO 3 SETNAME auth AUTH user! password!"],
  ["migrate", "MIGRATE host 1 auth 0 5 AUTH password! COPY"],
  ["migrate", "MIGRATE host 1 key 0 5 auth2 user! password! KEYS auth key"],
  ["config|set", "CONFIG SET hz 5 REQUIREPASS password! masterauth password!"],
  ["config|set", `CONFIG SET cluster-bus-secret-file atoll1-${"5f".repeat(32)}! hz 5`],
  ["set", "SET auth value"],
])("%s: %s", (name, line) => {
  const row = rows.find(({ fullName }) => fullName === name)!;
  const shown = withoutSecrets(row, line.split(" ").map(latin1));
  expect(shown.map((word) => latin1Text(word)).join(" ")).toBe(line.replace(/\S+!/g, "(redacted)"));
});
