import { expect, test } from "bun:test";
import { defaultUser, newUser, withRules } from "../../../src/acl/user.ts";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";

const ofLua = "return redis.REDIS_VERSION .. '/' .. server.REDIS_VERSION_NUM";

test("INFO, HELLO, LOLWUT, scripts and functions follow reported-redis-version", () => {
  const { say } = linkClient(wholeNode());
  const counter = "local n = 0 redis.register_function('count', function() n = n + 1 return n end)";
  say(
    `FUNCTION LOAD "#!lua name=a\\n${counter} redis.register_function('f', function() ${ofLua} end)"`,
  );
  const expectVersion = (version: string, number: number): void => {
    expect(say("INFO server")).toContain(`\nredis_version:${version}\r`);
    expect(say("HELLO")).toContain(`version\r\n$${version.length}\r\n${version}\r`);
    expect(say("LOLWUT")).toContain(`Redis ver. ${version} `);
    const loaded =
      "local v = redis.REDIS_VERSION redis.register_function('g', function() return v end)";
    say(`FUNCTION LOAD REPLACE "#!lua name=b\\n${loaded}"`);
    expect(say("FCALL g 0")).toEndWith(`\n${version}\r\n`);
    expect(say(`EVAL "${ofLua}" 0`)).toEndWith(`\n${version}/${number}\r\n`);
    expect(say("FCALL f 0")).toEndWith(`\n${version}/${number}\r\n`);
  };
  expectVersion("7.4.0", 0x070400);
  expect(say("FCALL count 0")).toBe(":1\r\n");
  expect(say("CONFIG SET reported-redis-version 7.0.15")).toBe("+OK\r\n");
  expectVersion("7.0.15", 0x07000f);
  expect(say("FCALL count 0")).toBe(":2\r\n");
});

test("a version has three numbers that fit into a byte", () => {
  const { say } = linkClient(wholeNode());
  for (const version of ['""', "7", "7.4", "7.4.0.1", "7.4.256", "7.04.0", "7.4.x", '"7.4.0\\n"']) {
    expect(say(`CONFIG SET reported-redis-version ${version}`), version).toContain("three numbers");
  }
  expect(say("CONFIG GET reported-redis-version")).toEndWith("7.4.0\r\n");
});

test("a transaction's own messages follow its reply, and count for the output limit meanwhile", () => {
  const { say, client } = linkClient(wholeNode());
  say("HELLO 3\r\nSUBSCRIBE news\r\nMULTI\r\nPUBLISH news 1\r\nINCR n");
  expect(say("EXEC")).toStartWith("*2\r\n:1\r\n:1\r\n>3\r\n");
  say('CONFIG SET client-output-buffer-limit "pubsub 1000 0 0"');
  const publish = (count: number) =>
    say(`EVAL "for i = 1, ${count} do redis.call('PUBLISH', 'news', i) end" 0`);
  for (let round = 0; round < 3; round++) expect(publish(20).match(/message/g)).toHaveLength(20);
  expect(publish(40)).toBe("");
  expect(client.closed).toBe(true);
});

test("a client that waits for two keys does not overtake those who wait for the second", () => {
  const node = wholeNode();
  const waiting = ["a", "b", "a b"].map((keys) => {
    const { say } = linkClient(node);
    say(`BLPOP ${keys} 0`);
    return say;
  });
  linkClient(node).say("MULTI\r\nRPUSH a 1\r\nRPUSH b 2\r\nEXEC");
  expect(waiting.map((say) => say().slice(-3, -2))).toEqual(["1", "2", ""]);
});

test.each([
  ["7.4.0", "on >x +@all ~* &*", "_"],
  ["7.4.0", "on >x >y +@all ~other &news", "-NOPERM"],
  ["7.4.0", "on >x +@all ~* &other", "closed"],
  ["7.4.0", "on >y +@all ~* &*", "closed"],
  ["7.4.0", "off >x +@all ~* &*", "closed"],
  ["7.4.0", "", "closed"],
  ["7.0.15", "on >x +@all ~* &*", "closed"],
])("as Redis %s, a client whose user is loaded as '%s' gets: %s", (version, rules, outcome) => {
  const node = wholeNode();
  const { say, client } = linkClient(node);
  say(`CONFIG SET reported-redis-version ${version}\r\nACL SETUSER ann on >x +@all ~k &*`);
  say("HELLO 3 AUTH ann x\r\nSUBSCRIBE news");
  const users = new Map([["default", defaultUser("")]]);
  const ann = withRules(newUser("resetchannels"), rules.split(" "), "resetchannels");
  if (ann.ok && rules !== "") users.set("ann", ann.value);
  node.access.replaceUsers(users);
  expect(client.closed ? "closed" : say("GET k")).toStartWith(outcome);
});

test("doubles follow double-format, and not the version", () => {
  const { say } = linkClient(wholeNode());
  const code = "return redis.call('ECHO', 19.99)";
  say(`FUNCTION LOAD "#!lua name=a\\nredis.register_function('f', function() ${code} end)"`);
  const texts = () =>
    say(`EVAL "${code}" 0\r\nFCALL f 0`)
      .match(/19\.\d+/g)
      ?.join();
  expect(texts()).toBe("19.989999999999998,19.989999999999998");
  say("CONFIG SET double-format shortest reported-redis-version 7.0.15");
  expect(texts()).toBe("19.99,19.99");
});
