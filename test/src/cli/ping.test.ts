import { expect, test } from "bun:test";
import { freePort } from "../../support/run/ports.ts";
import { runProgram } from "../../support/run/programs.ts";
import { atollCommand } from "../../support/servers/server.ts";
import { Shared } from "../../support/servers/shared-server.ts";

const shared = new Shared({ args: ["--requirepass", "secret"] });
const ping = (args: string[], env: Record<string, string> = {}) =>
  runProgram([...atollCommand(), "ping", ...args], { env });

test("port and password may come from the environment", async () => {
  const env = { ATOLL_PORT: String(shared.server.port), REDISCLI_AUTH: "secret" };
  expect(await ping([], env)).toEqual({ code: 0, output: "PONG\n", errors: "" });
});

test("an error reply, a closed port and a wrong number give exit code 1 and the reason", async () => {
  for (const [port, reason] of [
    [shared.server.port, "NOAUTH"],
    [freePort(), "refused"],
    [65_536, '"65536" is not a port'],
  ] as const) {
    const errors = expect.stringContaining(reason);
    expect(await ping(["-p", String(port)])).toEqual({ code: 1, output: "", errors });
  }
});
