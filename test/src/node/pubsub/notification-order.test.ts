/** `key-events.test.ts` compares the notifications with those of redis-server. */
import { expect, test } from "bun:test";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

test.each([
  ["SET k v", "new set reply"],
  ["SET k v GET", "reply new set"],
  ["RPUSH k v", "new reply rpush"],
  ["SADD k v", "new sadd reply"],
])("as Redis 7.0, a client that is notified of its own %s gets: %s", (command, order) => {
  const { say } = linkClient(wholeNode());
  say("CONFIG SET reported-redis-version 7.0.15");
  say("HELLO 3\r\nCONFIG SET notify-keyspace-events KAn\r\nSUBSCRIBE __keyspace@0__:k");
  const parts = say(command).matchAll(/>3\r\n(?:.*\r\n){5}(.*)\r\n|.+\r\n/g);
  expect([...parts].map(([, event]) => event ?? "reply").join(" ")).toBe(order);
});
