/** Clients of one node as they see each other: listed, blocked, waiting, released and closed. */
import { expect, test } from "bun:test";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

function threeClients() {
  const node = wholeNode();
  return [linkClient(node), linkClient(node), linkClient(node)] as const;
}

test("each client has its own ID, name and database", () => {
  const [first, second] = threeClients();
  first.say("CLIENT SETNAME first\r\nSELECT 3\r\nSET k v");
  expect(second.say("GET k")).toBe("$-1\r\n");
  const lines = [...second.say("CLIENT LIST").matchAll(/id=(\d+) .* name=(\w*) .* db=(\d+)/g)];
  expect(new Set(lines.map(([, id]) => id)).size).toBe(3);
  expect(lines.map(([, , name, database]) => `${name}:${database}`)).toEqual([
    "first:3",
    ":0",
    ":0",
  ]);
});

test("blocked clients are served in order, and then their held input runs", () => {
  const [first, second, writer] = threeClients();
  expect(first.say("BLPOP k 0\r\nECHO a") + first.say("ECHO b") + second.say("BLPOP k 0")).toBe("");
  expect(writer.say("RPUSH k x")).toBe(":1\r\n");
  expect(first.say()).toBe("*2\r\n$1\r\nk\r\n$1\r\nx\r\n$1\r\na\r\n$1\r\nb\r\n");
  expect(second.say()).toBe("");
  expect(writer.say("INFO clients")).toContain("blocked_clients:1\r\n");
});

test.each([
  ["BLPOP k 0", "TIMEOUT", "*-1\r\n"],
  ["WAIT 1 0", "TIMEOUT", ":0\r\n"],
  ["WAIT 1 0", "ERROR", "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"],
])("%s is ended once by CLIENT UNBLOCK %s", (command, how, reply) => {
  const [waiter, operator] = threeClients();
  expect(waiter.say(command)).toBe("");
  const unblock = `CLIENT UNBLOCK ${waiter.client.id} ${how}`;
  expect([operator.say(unblock), operator.say(unblock)]).toEqual([":1\r\n", ":0\r\n"]);
  expect(waiter.say()).toBe(reply);
});

test("a killed client leaves the list, and takes no element", () => {
  const [victim, operator] = threeClients();
  victim.say("BLPOP k 0");
  expect(operator.say(`CLIENT KILL ID ${victim.client.id}`)).toBe(":1\r\n");
  expect(operator.say("RPUSH k x\r\nLLEN k")).toBe(":1\r\n:1\r\n");
  expect(operator.say("INFO clients")).toContain("connected_clients:2\r\n");
});
