import { expect, test } from "bun:test";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

/** Returns a node whose clients have the IDs 1 to 4. The first one asks. */
function fourClients() {
  const node = wholeNode();
  const [own, worker, listener, old] = [1, 2, 3, 4].map(() => linkClient(node));
  own!.say("ACL SETUSER ann on nopass +@all ~*");
  for (const line of [
    "AUTH ann x",
    "CLIENT SETNAME worker",
    "SELECT 3",
    "CLIENT CAPA x REDIRECT",
  ]) {
    worker!.say(line);
  }
  worker!.say("CLIENT SETINFO LIB-NAME py\r\nCLIENT SETINFO LIB-VER 1.0\r\nMULTI");
  listener!.say("CLIENT NO-EVICT ON\r\nSUBSCRIBE a");
  Object.assign(listener!.client.link, { remoteAddress: "[::1]:7", localAddress: "[::1]:8" });
  const { client } = old!;
  Object.assign(client, {
    createdMs: client.createdMs - 100_500,
    lastActiveMs: client.createdMs - 10_500,
  });
  const { say } = own!;
  const listed = (filters: string): string =>
    [...say(`CLIENT LIST ${filters}`).matchAll(/^id=(\d+)/gm)].map(([, id]) => id).join("");
  return { say, listed, worker: worker!, listener: listener! };
}

const shared = fourClients();

test.each([
  ["ID 2 4 9", "24"],
  ["TYPE pubsub", "3"],
  ["TYPE Primary", ""],
  ["ADDR [::1]:7", "3"],
  ["LADDR [::1]:8", "3"],
  ["IP ::1", "3"],
  ["IP 127.0.0.1", "124"],
  ["IP 127.0.0", ""],
  ["USER ann", "2"],
  ["NAME worker", "2"],
  ['NAME ""', ""],
  ["LIB-NAME py", "2"],
  ["LIB-VER 1.0", "2"],
  ["DB 3", "2"],
  ["FLAGS N", "14"],
  ["FLAGS eP", "3"],
  ["FLAGS xP", ""],
  ["CAPA r", "2"],
])("%s selects clients, and NOT- the others", (filter, ids) => {
  expect(shared.listed(filter)).toBe(ids);
  expect(shared.listed(`NOT-${filter}`)).toBe(
    [..."1234"].filter((id) => !ids.includes(id)).join(""),
  );
});

test.each([
  ["MAXAGE 100", "4"],
  ["MAXAGE 101", ""],
  ["IDLE 10", "4"],
  ["IDLE 11", ""],
  ["SKIPME yes", "234"],
  ["ID 4 0 1 1", "411"],
  ["ID 1 2 3 NOT-ID 1 TYPE normal", "2"],
  ["TYPE pubsub TYPE normal", "124"],
  ["ID 1 2 ID 3", "3"],
  ["NOT-ID 1 NOT-ID 2 NOT-TYPE pubsub NOT-TYPE replica", "4"],
])("CLIENT LIST %s", (filters, ids) => expect(shared.listed(filters)).toBe(ids));

test.each([
  ["MAXAGE 0", "maxage should be greater than 0"],
  ["IDLE x", "idle is not an integer or out of range"],
  ["DB 16", "DB number should be between 0 and 15"],
  ["NOT-DB x", "NOT-DB is not an integer or out of range"],
  ["FLAGS Nz", "Unknown flags found in the provided filter: Nz"],
  ["NOT-CAPA z", "Unknown capa found in the NOT-CAPA filter: z"],
  ["NOT-TYPE x", "Unknown client type 'x'"],
  ["NOT-USER x", "No such user 'x'"],
  ["NOT-ID 1 0", "client-id should be greater than 0"],
  ["SKIPME x", "syntax error"],
  ["NOT-IDLE 1", "syntax error"],
  ["constructor 1", "syntax error"],
  ["DB 0 NAME", "syntax error"],
])("%s is an error, and kills nobody", (filters, text) => {
  expect(shared.say(`CLIENT LIST ${filters}`)).toBe(`-ERR ${text}\r\n`);
  expect(shared.say(`CLIENT KILL ${filters}`)).toBe(`-ERR ${text}\r\n`);
  expect(shared.listed("")).toBe("1234");
});

test("CLIENT KILL counts each client once, and spares the caller", () => {
  const { say, listed } = fourClients();
  expect(say("CLIENT LIST ID 1 x")).toBe("-ERR Invalid client ID\r\n");
  expect(say("CLIENT KILL ID 1 2 2 3 NOT-TYPE pubsub")).toBe(":1\r\n");
  expect(say("CLIENT KILL MAXAGE 50")).toBe(":1\r\n");
  expect(listed("")).toBe("13");
});

test("the added fields count keys, bytes and commands; version 7.0 does not have them", () => {
  const { say, worker, listener } = fourClients();
  const field = (id: number, name: string): number =>
    Number(new RegExp(` ${name}=(\\d+)`).exec(say(`CLIENT LIST ID ${id}`))?.[1]);
  const totals = (id: number) =>
    ["tot-net-in", "tot-net-out", "tot-cmds"].map((name) => field(id, name));
  const [input = 0, output = 0, commands = 0] = totals(2);
  const sent = "DISCARD\r\nWATCH a b\r\nCLIENT ID";
  const replies = worker.say(sent);
  expect(totals(2)).toEqual([input + sent.length + 2, output + replies.length, commands + 3]);
  expect(field(2, "watch")).toBe(2);
  const before = field(3, "tot-net-out");
  say("PUBLISH a hello");
  listener.say("PING");
  expect(field(3, "tot-net-out") - before).toBeGreaterThan(50);
  expect(say("CLIENT LIST ID 2")).toContain(" capa=r\n");
  say("CONFIG SET reported-redis-version 7.0.15");
  expect(say("CLIENT INFO")).toMatch(/ multi=-1 qbuf=.* lib-ver=\n/);
});
