import { expect, test } from "bun:test";
import { Gate } from "../../../../assembly/settings.ts";
import { loadAclFile, userLines } from "../../../../src/node/access/stored-users.ts";
import { SiteConfig } from "../../../../src/node/cluster/site-config.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

function start() {
  const node = wholeNode();
  const config = new SiteConfig(node);
  const follow = (share) =>
    config.follow(
      JSON.stringify({
        version: "1",
        settings: {},
        fallbacks: {},
        users: [],
        deletedUsers: [],
        ...share,
      }),
    );
  return { node, config, follow, say: linkClient(node).say };
}

test("shared users outlast ACL LOAD, and get into no file of the node", () => {
  const { node, follow, say } = start();
  follow({
    users: [
      ["app", "on", ">site"],
      ["default", "off"],
    ],
    deletedUsers: ["old"],
  });
  const { environment } = node.configuration;
  node.configuration.environment = {
    ...environment,
    readFile: () => ({ ok: true, value: "user app off\nuser old on" }),
  };
  expect(loadAclFile(node)).toBeUndefined();
  expect([node.access.names(), say("AUTH app site")]).toEqual([["app", "default"], "+OK\r\n"]);
  expect(userLines(node)).toEqual(["app off resetchannels -@all", "old on resetchannels -@all"]);
  follow({});
  expect([node.access.names(), node.access.defaultUser.isEnabled]).toEqual([["default"], true]);
});

test("one more user makes the node compile and describe only that user", () => {
  const { node, follow, say } = start();
  const users = Array.from({ length: 330 }, (_, index) => [`u${index}`, "on", ">secret", "+@read"]);
  const workOf = (count: number): number[] => {
    const { changeCount, garbage } = node.access;
    follow({ users: users.slice(0, count) });
    expect(say("ACL LIST")).toStartWith(`*${count + 1}\r\n`);
    return [node.access.changeCount - changeCount, node.access.garbage - garbage];
  };
  const first = workOf(1);
  workOf(329);
  expect(workOf(330)).toEqual(first);
  follow({ users: [["u7", "off"]] });
  expect(say("ACL LIST")).toContain("user u7 off ");
});

test("settings wait for the load, leave CONFIG SET alone, and fall back", () => {
  const { node, config, follow, say } = start();
  const settings = { hz: "20", "of-a-later-release": "1" };
  node.gates.set(Gate.Loading, true);
  follow({ settings });
  expect([config.version, node.configuration.get("hz")]).toEqual(["0", 10]);
  node.gates.set(Gate.Loading, false);
  follow({ settings });
  expect([config.version, config.oddSettings]).toEqual(["1", ["of-a-later-release"]]);
  say("CONFIG SET hz 15");
  follow({ settings: { hz: "20" } });
  expect(config.oddSettings).toEqual(["hz"]);
  follow({ fallbacks: { hz: "12" } });
  expect([config.oddSettings, node.configuration.get("hz")]).toEqual([[], 12]);
});

test("a user with a rule of a later release is disabled, and stops nothing", () => {
  const { node, follow } = start();
  expect(follow({ users: [["app", "on", "+later"]] })).toBe(true);
  expect(node.access.user("app").isEnabled).toBe(false);
});
