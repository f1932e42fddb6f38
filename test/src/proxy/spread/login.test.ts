import { beforeEach, expect, test } from "bun:test";
import { type SlowLink, SpreadRig } from "../../../support/plain/spread-rig.ts";

// The keys a, b and c are at the owners A, B and C.
let rig: SpreadRig;
let client: SlowLink;
beforeEach(() => {
  rig = new SpreadRig();
  client = rig.open();
});

beforeEach(() => {
  rig.admin("ACL SETUSER app on >secret ~* &* +@all -config");
  rig.admin("CONFIG SET masteruser node masterauth nodes");
});

async function greetingAfter(link: SlowLink, ...lines: string[]) {
  await rig.say(link, ...lines, "GET a");
  const end = rig.ends.find(({ commands }) => commands.length > 0);
  expect(end?.take()).toEqual(["GET a"]);
  end?.reply(":1\r\n");
  return end?.greeting;
}

test("the links follow AUTH, HELLO, a transaction and RESET", async () => {
  const asApp = ["AUTH app secret", "HELLO 2 SETNAME marks_script_errors SETNAME atoll-plain-me"];
  const asDefault = ["AUTH default ", "HELLO 2 SETNAME marks_script_errors SETNAME atoll-plain-me"];
  expect(await greetingAfter(client, "AUTH app wrong")).toEqual(asDefault);
  expect(await greetingAfter(client, "MULTI", "AUTH app secret", "DISCARD")).toEqual(asDefault);
  expect(await greetingAfter(client, "MULTI", "AUTH app secret", "EXEC")).toEqual(asApp);
  expect(await greetingAfter(client, "AUTH default")).toEqual(asApp);
  expect(await greetingAfter(client, "RESET")).toEqual(asDefault);
  const hello = "HELLO 3 SETNAME auth AUTH app secret";
  expect(await greetingAfter(client, hello)).toEqual([
    "AUTH app secret",
    "HELLO 3 SETNAME marks_script_errors SETNAME atoll-plain-me",
  ]);
});

test.each(["CONFIG SET requirepass pass", "ACL SETUSER default off"])(
  "after %s nothing is forwarded without a login",
  async (line) => {
    rig.admin(line);
    const lines = ["GET a", "DBSIZE", "SSUBSCRIBE a", "CONFIG SET notify-keyspace-events A"];
    const replies = await rig.say(rig.open(), "AUTH app secret", "RESET", ...lines);
    expect([replies.match(/^-NOAUTH/gm)?.length, rig.ends]).toEqual([lines.length, []]);
  },
);

test("requirepass is passed on", async () => {
  rig.admin("CONFIG SET requirepass pass");
  expect(await greetingAfter(rig.open(), "AUTH pass")).toEqual([
    "AUTH default pass",
    "HELLO 2 SETNAME marks_script_errors SETNAME atoll-plain-me",
  ]);
});

test("a login by certificate or token sends no command while the link is the node's", async () => {
  rig.logins = "manual";
  const vouched = rig.open({ user: "app" });
  await rig.say(vouched, "FLUSHALL");
  for (const id of ["A", "B", "C"]) {
    const greeting = await rig.answer(id, "+OK\r\n-NOPERM no\r\n+OK\r\n");
    expect(greeting).toEqual([
      "AUTH node nodes",
      "REPLCONF atoll-user app",
      "HELLO 2 SETNAME marks_script_errors SETNAME atoll-plain-me",
    ]);
    expect([rig.end(id).take(), rig.end(id).isClosed]).toEqual([[], true]);
  }
  expect(vouched.say()).toMatch(/refuses this client: NOPERM/);
});

test("what this node denies is not sent to the others", async () => {
  const replies = await rig.say(client, "AUTH app secret", "CONFIG SET notify-keyspace-events A");
  expect([replies, rig.ends]).toEqual([expect.stringContaining("-NOPERM"), []]);
});

test("deleting the user closes its clients and their own links", async () => {
  await rig.say(client, "AUTH app secret", "BLPOP a 0");
  rig.admin("ACL DELUSER app");
  expect([client.isClosed, rig.end("A").isClosed]).toEqual([true, true]);
});

test("REPLCONF is not for plain clients", async () => {
  expect(await rig.say(client, "REPLCONF atoll-user app")).toMatch(
    /^-ERR 'replconf' is not available/,
  );
});

test.each([
  ["off", true],
  ["resetpass >new", true],
  [">second", false],
])("after SETUSER %s, an owner's refusal closes the client: %p", async (rules, closes) => {
  await rig.say(client, "AUTH app secret", "INCR a");
  rig.admin(`ACL SETUSER app ${rules}`);
  rig.logins = "manual";
  await rig.say(client, "GET b", "INCR a", "PING");
  await rig.answer("B", "-WRONGPASS no\r\n");
  await rig.answer("A", ":1\r\n:2\r\n");
  const replies = ":1\r\n-ERR The node host:1 refuses this client: WRONGPASS no\r\n:2\r\n";
  expect([client.say(), client.isClosed]).toEqual([replies + (closes ? "" : "+PONG\r\n"), closes]);
});

test.each(["BLPOP a 0", "WATCH a", "SSUBSCRIBE a"])(
  "a disabled user's client is closed at %s",
  async (line) => {
    await rig.say(client, "AUTH app secret");
    rig.admin("ACL SETUSER app off");
    rig.logins = "manual";
    await rig.say(client, line);
    await rig.answer("A", "-WRONGPASS no\r\n");
    expect(client.isClosed).toBe(true);
    await rig.expectNothingLeft();
  },
);
