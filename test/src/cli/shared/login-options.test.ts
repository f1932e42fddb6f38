/** `test/build/reference/options.test.ts` checks that the other tools have the same rows as `atoll ping`. */
import { expect, test } from "bun:test";
import { tlsOptions } from "../../../../src/cli/shared/login-options.ts";
import { tlsOptionNames } from "../../../../src/remote/tls-options.ts";
import { runAtollAs } from "../../../support/clients/clients.ts";
import { startServer } from "../../../support/servers/server.ts";
import { Shared } from "../../../support/servers/shared-server.ts";

const shared = new Shared({ config: "requirepass sécret\nuser ann on >-hers ~* +@all\n" });
const wrong = { REDISCLI_AUTH: "wrong" };
const logins = [
  ["-a sécret", { env: wrong }],
  ["--pass sécret", {}],
  ["--user ann --password -hers", {}],
  ["--user ann --askpass", { input: "-hers\n", env: wrong }],
  ["", { env: { VALKEYCLI_AUTH: "sécret" } }],
] as const;

test.each([
  ["ping", ""],
  ["cli", "-e ping"],
  ["benchmark", "-n 1 -c 1 ping"],
])("atoll %s accepts each spelling of the login", async (tool, rest) => {
  const run = (login: string, options: object) =>
    runAtollAs(
      "atoll",
      `${tool} -p ${shared.server.port} ${login} ${rest}`.trim().split(/ +/),
      options,
    );
  for (const [login, options] of logins)
    expect(await run(login, options), login).toMatchObject({ code: 0 });
  expect(await run("", { env: wrong })).toMatchObject({ code: 1 });
});

test("atoll benchmark ignores the environment's password if the server needs none", async () => {
  const server = await startServer();
  try {
    const words = `benchmark -p ${server.port} -n 1 -c 1 ping`.split(" ");
    expect(await runAtollAs("atoll", words, { env: wrong })).toMatchObject({ code: 0 });
  } finally {
    await server.stop();
  }
});

test("each TLS option of the client has a row", () => {
  expect(
    Object.keys(tlsOptions)
      .map((name) => `--${name}`)
      .sort(),
  ).toEqual(tlsOptionNames.toSorted());
});
