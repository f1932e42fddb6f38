import { expect, test } from "bun:test";
import {
  dashboardSessionIdleMs,
  dashboardSessionMsMax,
  dashboardSessionsMax,
} from "../../../../src/base/limits.ts";
import { outcomeOf, own, Rig, stranger, turns } from "./support.ts";

const ann = "ACL SETUSER ann reset on >her-word +@all ~*";
const mustLogIn = "401 Please log in.";

function closedRig(): Rig {
  const rig = new Rig("requirepass secret");
  rig.must(ann);
  return rig;
}

const tryLogin = (rig: Rig, user: string, password: string, from?: string) =>
  outcomeOf(rig.client(from), "login", { user, password });

test("a user logs in and out", async () => {
  const rig = closedRig();
  const client = rig.client(stranger);
  expect([await client.call("session", null), await outcomeOf(client)]).toEqual([null, mustLogIn]);
  await client.logIn("ann", "her-word");
  const session = { user: "ann", hasLoggedIn: true, mode: "standalone" };
  expect(await client.call("session", null)).toMatchObject(session);
  expect(await client.run(own, "ACL WHOAMI")).toBe("$3\r\nann\r\n");
  const { cookie } = client;
  expect(await outcomeOf(client, "may", [], { cookie: `a=b; atoll-8080=x; ${cookie}` })).toBe(
    "200",
  );
  await client.call("logout", null);
  expect(client.cookie).toBe("atoll-8080=");
  expect(await outcomeOf(client, "may", [], { cookie })).toBe(mustLogIn);
  await turns();
  expect(rig.clients).toEqual([]);
});

test("an unknown user, a disabled one and a wrong password get one answer, and an entry in ACL LOG", async () => {
  const rig = closedRig();
  rig.must("ACL SETUSER gone off >x");
  for (const user of ["nobody", "gone", "ann"]) {
    expect(await tryLogin(rig, user, "x", stranger)).toBe("401 The user or the password is wrong.");
    // An unknown name may be a secret in the wrong field.
    const logged = user === "nobody" ? "\\(unknown\\)" : user;
    expect(rig.must("ACL LOG 1")).toMatch(new RegExp(`auth.*\n${logged}\r.*addr=${stranger}`, "s"));
  }
});

test.each([
  ["ACL SETUSER ann off", ann],
  ["ACL DELUSER ann", ann],
  ["ACL SETUSER ann <her-word >other", ann],
  ["ACL SETUSER ann nopass", ann],
  ["CONFIG SET http-dashboard no", "CONFIG SET http-dashboard yes"],
])("%s ends the session and its connections for good", async (change, undo) => {
  const rig = closedRig();
  const client = await rig.client().logIn("ann", "her-word");
  const blocked = client.run({ target: own, line: "a" }, "BLPOP list 0");
  await turns();
  expect(rig.clients).toHaveLength(1);
  rig.must(change);
  rig.must(undo);
  expect(await blocked).toStartWith("silent");
  await turns();
  expect([await outcomeOf(client), rig.clients]).toEqual([mustLogIn, []]);
});

test("a command that ends its own session has its reply, and other changes end none", async () => {
  const client = await closedRig().client().logIn("ann", "her-word");
  expect(await client.run(own, "ACL SETUSER ann >second -get")).toBe("+OK\r\n");
  expect(await client.run(own, "GET a")).toStartWith("-NOPERM");
  expect(await client.run(own, "ACL SETUSER ann off")).toBe("+OK\r\n");
  expect(await outcomeOf(client)).toBe(mustLogIn);
});

test("a session ends when it is idle, or old", async () => {
  const rig = closedRig();
  const idle = await rig.client().logIn("ann", "her-word");
  const busy = await rig.client().logIn("ann", "her-word");
  const stepMs = dashboardSessionIdleMs / 2;
  for (let ageMs = stepMs; ageMs < dashboardSessionMsMax; ageMs += stepMs) {
    await rig.pass(stepMs);
    expect(await outcomeOf(busy)).toBe("200");
    if (ageMs === dashboardSessionIdleMs) expect(await outcomeOf(idle)).toBe(mustLogIn);
  }
  await rig.pass(stepMs);
  expect([await outcomeOf(busy), rig.timerCount]).toEqual([mustLogIn, 0]);
});

test("many logins push out only their like", async () => {
  const rig = closedRig();
  const sameUser = await rig.client("192.0.2.1").logIn("ann", "her-word");
  const sameAddress = await rig.client(stranger).logIn("default", "secret");
  const first = await rig.client(stranger).logIn("ann", "her-word");
  for (let count = 0; count < dashboardSessionsMax; count++)
    await rig.client(stranger).logIn("ann", "her-word");
  const outcomes = await Promise.all([sameUser, sameAddress, first].map((it) => outcomeOf(it)));
  expect(outcomes).toEqual(["200", "200", mustLogIn]);
});

test("after ten wrong passwords a network must wait, also with the right one", async () => {
  const rig = closedRig();
  for (let count = 1; count <= 10; count++)
    expect(await tryLogin(rig, "ann", "x", `2001:db8::${count}`)).toStartWith("401");
  const login = { user: "ann", password: "her-word" };
  const { status, headers, output } = await rig.client("2001:db8::ff").post("login", login);
  const error = "Too many wrong passwords. Try again in 6 seconds.";
  expect([status, headers.get("retry-after"), output]).toEqual([429, "6", { error }]);
  expect(await tryLogin(rig, "ann", "her-word", "2001:db8:0:1::1")).toBe("200");
  await rig.pass(6000);
  expect(await tryLogin(rig, "ann", "her-word", "2001:db8::ff")).toBe("200");
});

test("wrong passwords from many addresses stop other strangers, but no operator", async () => {
  const rig = closedRig();
  const operator = await rig.client(stranger).logIn("ann", "her-word");
  for (let count = 0; count < 100; count++) await tryLogin(rig, "ann", "x", `198.51.100.${count}`);
  expect(await tryLogin(rig, "ann", "her-word", "203.0.113.1")).toMatch(/^429 .* 1 second\.$/);
  expect(await outcomeOf(operator)).toBe("200");
  expect(await tryLogin(rig, "ann", "her-word", stranger)).toBe("200");
  expect(await tryLogin(rig, "ann", "her-word")).toBe("200");
});

test("a local visitor needs no login until there is a password or a token", async () => {
  const rig = new Rig();
  const client = rig.client();
  for (const name of [
    "http-token",
    "http-rest-token",
    "http-rest-read-only-token",
    "requirepass",
  ]) {
    expect(await client.call("session", null)).toMatchObject({ hasLoggedIn: false });
    rig.must(`CONFIG SET ${name} x`);
    expect(await outcomeOf(client)).toStartWith(name === "requirepass" ? "401" : "403 A token");
    rig.must(`CONFIG SET ${name} ""`);
  }
});

test("after the end of a login, the page must ask before it is the open default user", async () => {
  const rig = closedRig();
  const client = await rig.client().logIn("default", "secret");
  rig.must(`CONFIG SET requirepass ""`);
  expect(await outcomeOf(client)).toBe(mustLogIn);
  expect(await client.call("session", null)).toMatchObject({ hasLoggedIn: false });
  expect(await outcomeOf(client)).toBe("200");
});

test("a user without a password is only for local visitors, with a cookie too", async () => {
  const rig = closedRig();
  rig.must("ACL SETUSER guest on nopass");
  expect(await tryLogin(rig, "guest", "", stranger)).toMatch(/^403 .*Give this user a password/);
  const { cookie } = await rig.client().logIn("guest", "");
  expect(await outcomeOf(rig.client(stranger, { cookie }))).toBe(mustLogIn);
  expect(await outcomeOf(rig.client(undefined, { cookie }))).toBe("200");
});

test("beside an open default user, a password admits others unless the mode is protected", async () => {
  const rig = new Rig();
  rig.must(ann);
  expect(await tryLogin(rig, "ann", "her-word", stranger)).toMatch(/^403 .*Set requirepass/);
  rig.must("CONFIG SET protected-mode no");
  expect(await outcomeOf(rig.client(stranger, { cookie: "atoll-8080=" }))).toBe(mustLogIn);
  expect(await tryLogin(rig, "ann", "her-word", stranger)).toBe("200");
});
