import { expect, test } from "bun:test";
import { join } from "node:path";
import { runProgram } from "../../support/run/programs.ts";
import { atollCommand } from "../../support/servers/server.ts";
import { Shared } from "../../support/servers/shared-server.ts";

const shared = new Shared({ args: ["--requirepass", "secret"] });

test.each([
  ["ping -p PORT", undefined, "Give the password"],
  ["verify 127.0.0.1:PORT", "wrong", "Give the right password"],
  ["backup 127.0.0.1:PORT FOLDER", "wrong", "Give the right password"],
  ["cluster check 127.0.0.1:PORT", undefined, "Give the password"],
  ["cluster info 127.0.0.1:PORT", "wrong", "Give the right password"],
])("atoll %s says what to do if the login fails", async (line, password, advice) => {
  const { port, directory } = shared.server;
  const words = line
    .split(" ")
    .map((word) => word.replace("PORT", port).replace("FOLDER", join(directory, "backups")));
  const env = password === undefined ? {} : { REDISCLI_AUTH: password };
  const { code, errors } = await runProgram([...atollCommand(), ...words], { env });
  expect(code).toBe(1);
  expect(errors).toContain(`${advice} with REDISCLI_AUTH or --password`);
  expect(errors).not.toContain("..");
});
