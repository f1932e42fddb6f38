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

/** Returns the commands of logins that the owner has got since the last call. */
async function greetingAfter(link: SlowLink, ...lines: string[]) {
  await rig.say(link, ...lines, "GET a");
  expect(await rig.answer("A", ":1\r\n")).toEqual(["GET a"]);
  return rig.end("A").greeting.splice(0);
}

test("a link follows AUTH, HELLO, a transaction and RESET", async () => {
  const helloOf = (protocol: number) =>
    `HELLO ${protocol} SETNAME marks_script_errors SETNAME atoll-plain-me`;
  expect(await greetingAfter(client, "AUTH app wrong")).toEqual(["AUTH default ", helloOf(2)]);
  expect(await greetingAfter(client, "MULTI", "AUTH app secret", "DISCARD")).toEqual([]);
  expect(await greetingAfter(client, "MULTI", "AUTH app secret", "EXEC")).toEqual([
    "AUTH app secret",
  ]);
  expect(await greetingAfter(client, "AUTH default")).toEqual([]);
  expect(await greetingAfter(client, "RESET")).toEqual(["AUTH default "]);
  expect(await greetingAfter(client, "HELLO 3 SETNAME auth AUTH app secret")).toEqual([
    "AUTH app secret",
    helloOf(3),
  ]);
  expect(rig.ends.length).toBe(1);
});

test("a new login waits for the replies to earlier commands, and later commands wait for it", async () => {
  await rig.say(client, "WATCH a");
  await rig.answer("A", "+OK\r\n");
  rig.logins = "manual";
  await rig.say(client, "UNWATCH", "AUTH app secret", "INCR a");
  expect(await rig.answer("A", "+OK\r\n")).toEqual(["UNWATCH"]);
  expect(await rig.answer("A", "-WRONGPASS no\r\n")).toEqual(["AUTH app secret"]);
  expect([client.say(), rig.end("A").take()]).toEqual([
    "-ERR The node host:3 refuses this client: WRONGPASS no\r\n",
    [],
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
