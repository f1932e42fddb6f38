import { expect, test } from "bun:test";
import { linkClient, wholeNode } from "../../support/bare-node.ts";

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
