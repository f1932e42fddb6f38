/** Who may use the HTTP port. */
/** The HTTP port: listening, health checks, access, and the format of the metrics. */
import { afterEach, expect, test } from "bun:test";
import { Hono } from "hono/tiny";
import { defaultUser } from "../../../src/acl/user.ts";
import { requireCommand } from "../../../src/http/access.ts";
import type { HttpEnv } from "../../../src/http/context.ts";
import type { Node } from "../../../src/node/node.ts";
import { until } from "../../support/servers/server.ts";
import { newConfiguration } from "../config/fake-environment.ts";
import { HttpNode } from "./support.ts";

afterEach(() => HttpNode.stopAll());

const basic = (login: string) => `Basic ${Buffer.from(login).toString("base64")}`;

test("metrics need an ACL user who may run INFO, or the token; health checks need nothing", async () => {
  const node = await HttpNode.start();
  const status = async (authorization?: string) =>
    (await node.get("/metrics", authorization)).slice(0, 3);
  await node.client.must("ACL", "SETUSER", "watch", "on", ">pä:ss", "+info");
  await node.client.must("ACL", "SETUSER", "app", "on", ">pass", "+get");
  await node.client.must("ACL", "SETUSER", "gone", "off", ">pass", "+info");
  await node.set("requirepass", "secret");
  expect([await status(), await status("Basic !"), await status("Bearer secret")]).toEqual([
    "401",
    "401",
    "401",
  ]);
  const expected = {
    ":secret": "200",
    "watch:pä:ss": "200",
    "watch:secret": "401",
    "gone:pass": "401",
    "app:pass": "403",
  };
  for (const [login, code] of Object.entries(expected)) {
    expect([login, await status(basic(login))]).toEqual([login, code]);
  }
  expect(String(await node.client.must("ACL", "LOG", 2))).toMatch(/info,username,app.*auth.*gone/);
  await node.set("http-auth", "none");
  expect(await status()).toBe("200");
  await node.set("http-token", "t0ken");
  for (const wrong of [undefined, "Bearer ", "Bearer t0ke", basic(":secret")])
    expect(await status(wrong)).toBe("401");
  expect(await status("bearer t0ken")).toBe("200");
  expect([await node.get("/healthz"), await node.get("/readyz")]).toEqual(["200 ok\n", "200 ok\n"]);
});

test("protected mode refuses metrics to other hosts", async () => {
  const configuration = newConfiguration();
  const access = { defaultUser: defaultUser(""), user: () => undefined, dryRun: () => undefined };
  const node = { configuration, access, commands: { lookup: () => ({}) } };
  const app = new Hono<HttpEnv>().get(
    "/",
    requireCommand(node as unknown as Node, "info"),
    (context) => context.text(""),
  );
  const status = async (remoteIp: string) => (await app.request("/", {}, { remoteIp })).status;
  expect([await status("::1"), await status("192.0.2.1")]).toEqual([200, 403]);
  configuration.set(["protected-mode", "no"]);
  expect(await status("192.0.2.1")).toBe(200);
});

test.each([
  ["requirepass", basic(":guess"), basic(":secret")],
  ["http-token", "Bearer guess", "Bearer secret"],
])("metrics judge ten wrong credentials for %s, and then none", async (directive, wrong, right) => {
  const node = await HttpNode.start();
  await node.set(directive, "secret");
  const status = async (authorization?: string) =>
    (await node.get("/metrics", authorization)).slice(0, 3);
  // Browsers ask without credentials first.
  for (let count = 0; count < 20; count++) expect(await status()).toBe("401");
  expect(await status(right)).toBe("200");
  for (let count = 0; count < 10; count++) expect(await status(wrong)).toBe("401");
  // One is forgiven every few seconds.
  await until(async () => (await status(wrong)) === "429" && (await status(right)) === "429");
});

test("a token in the place of a name is not logged", async () => {
  const node = await HttpNode.start();
  await node.set("requirepass", "secret");
  await node.get("/metrics", basic("my-token:"));
  const log = String(await node.client.must("ACL", "LOG"));
  expect(log).toContain("username,(unknown)");
  expect(log).not.toContain("my-token");
});
