import { beforeEach, expect, test } from "bun:test";
import { hostname } from "node:os";
import { DashboardClient } from "../../../support/dashboard/dashboard.ts";
import { outcomeOf, Rig, stranger } from "./support.ts";

const rig = new Rig();
beforeEach(
  () => void rig.must(`CONFIG SET requirepass "" protected-mode no http-dashboard-hosts ""`),
);

const at = (host: string, scheme = "http") => ({ host, origin: `${scheme}://${host}` });
const session = (headers: Record<string, string>, from?: string) =>
  outcomeOf(rig.client(from, headers), "session", null);

test.each([
  [at("localhost:9000")],
  [at("[::1]:8080")],
  [{ host: "localhost:80", origin: "http://localhost" }],
  [{ "sec-fetch-site": "same-origin" }],
])("a local browser may look without a password: %j", async (headers) => {
  expect(await session(headers)).toBe("200");
});

test.each([
  [{ origin: "" }],
  [{ origin: "null" }],
  [{ origin: "http://127.0.0.1:8081" }],
  [{ origin: "http://other.example:8080" }],
  [{ origin: "http://other.example:8080", "sec-fetch-site": "same-origin" }],
  [{ "sec-fetch-site": "same-site" }],
  [{ "sec-fetch-site": "cross-site" }],
])("another page may not: %j", async (headers) => {
  expect(await session(headers)).toStartWith("403 The headers Origin and Host");
});

test("the type of a form is refused", async () => {
  expect(await session({ "content-type": "text/plain" })).toStartWith("400 The Content-Type");
});

test.each([
  [{}, stranger],
  [at("192.0.2.1:8080"), "127.0.0.1"],
  [at("named.example"), "127.0.0.1"],
  [{ "x-forwarded-for": "127.0.0.1" }, "127.0.0.1"],
  [{ forwarded: "for=192.0.2.7" }, "127.0.0.1"],
])("without a password, nobody else may look: %j from %s", async (headers, from) => {
  rig.must("CONFIG SET http-dashboard-hosts named.example");
  expect(await session(headers, from)).toMatch(/^403 Without a password.*Set requirepass/);
  const client = rig.client(from, headers);
  expect(await outcomeOf(client, "login", { user: "default", password: "" })).toStartWith("403");
  expect(await outcomeOf(client)).toStartWith("403");
});

test("with a password, the name must be one of the node", async () => {
  rig.must("CONFIG SET requirepass secret");
  for (const host of ["192.0.2.1", "[2001:db8::1]:80", hostname().toLowerCase()])
    expect(await session(at(host), stranger)).toBe("200");
  expect(await session(at("b.example:8080"))).toMatch(/^403 .*'b.example'.*http-dashboard-hosts/);
  rig.must(`CONFIG SET http-dashboard-hosts "a.example B.example"`);
  expect(await session(at("b.example:8080"))).toBe("200");
  expect(await session(at("c.b.example"))).toStartWith("403");
  expect(() => rig.must("CONFIG SET http-dashboard-hosts a.example:80")).toThrow("or a port");
});

test("the cookie follows what the browser sees, behind a tunnel or a proxy too", async () => {
  rig.must("CONFIG SET requirepass secret http-dashboard-hosts a.example");
  const cookieOf = async (client: DashboardClient) => {
    const { headers } = await client.post("login", { user: "default", password: "secret" });
    expect([await outcomeOf(client), headers.get("cache-control")]).toEqual(["200", "no-store"]);
    return headers.get("set-cookie")?.replace(/=[\w-]{43}; HttpOnly; SameSite=Strict/, "");
  };
  expect(await cookieOf(rig.client())).toBe("atoll-8080");
  expect(await cookieOf(rig.client(undefined, at("localhost:9001")))).toBe("atoll-9001");
  expect(await cookieOf(rig.client(undefined, at("a.example", "https")))).toBe("atoll-443; Secure");
  const withoutPort = { ...at("a.example:8443", "https"), host: "a.example" };
  expect(await session(withoutPort)).toStartWith("403");
  const proxied = rig.client(undefined, { ...withoutPort, "sec-fetch-site": "same-origin" });
  expect(await cookieOf(proxied)).toBe("atoll-8443; Secure");
  const secure = new DashboardClient(8080, {}, (request) => rig.fetch(request, undefined, true));
  expect(await cookieOf(secure)).toBe("atoll-8080; Secure");
});

test("the node takes only a local visitor for a local client", async () => {
  rig.must("CONFIG SET requirepass secret");
  rig.node.configuration.overwrite("enable-debug-command", "local");
  const debug = async (client: DashboardClient) =>
    (await client.logIn("default", "secret")).run("*", "DEBUG JMAP");
  expect(await debug(rig.client())).not.toContain("not allowed");
  expect(await debug(rig.client(stranger))).toContain("not allowed");
  expect(await debug(rig.client(undefined, { "x-real-ip": stranger }))).toContain("not allowed");
});
