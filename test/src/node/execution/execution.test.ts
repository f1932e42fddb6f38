/** A pipeline's way through the engine, the host and back. */

import { expect, test } from "bun:test";
import { latin1 } from "../../../../src/base/bytes/bytes.ts";
import { encodeCommand } from "../../../../src/resp/command.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

test("replies of the engine, of host commands and of quick calls keep their order", () => {
  const { say } = linkClient(wholeNode());
  const commands = [
    "INCR n",
    "CLIENT GETNAME",
    "INCR n",
    "PUBLISH c m",
    "PUBSUB NUMSUB c",
    "INCR n",
  ];
  const replies = ":1\r\n$-1\r\n:2\r\n:0\r\n*2\r\n$1\r\nc\r\n:0\r\n:3\r\n";
  expect(say(commands.join("\r\n"))).toBe(replies);
  expect(say(["DEL n", "MULTI", ...commands, "EXEC"].join("\r\n"))).toBe(
    `:1\r\n+OK\r\n${"+QUEUED\r\n".repeat(6)}*6\r\n${replies}`,
  );
});

test("CLIENT REPLY drops the replies of all three kinds, but not their effects", () => {
  const { say } = linkClient(wholeNode());
  expect(say("CLIENT REPLY OFF\r\nINCR n\r\nCLIENT SETNAME me\r\nPUBLISH c m")).toBe("");
  expect(say("CLIENT REPLY ON\r\nCLIENT REPLY SKIP\r\nINCR n\r\nINCR n\r\nCLIENT GETNAME")).toBe(
    "+OK\r\n:3\r\n$2\r\nme\r\n",
  );
});

test("a released client continues after the transaction that released it", () => {
  const node = wholeNode();
  const reader = linkClient(node);
  const writer = linkClient(node);
  reader.say("BLPOP k 0\r\nGET later");
  writer.say("MULTI\r\nRPUSH k x\r\nCLIENT ID\r\nSET later v\r\nEXEC");
  expect(reader.say()).toBe("*2\r\n$1\r\nk\r\n$1\r\nx\r\n$1\r\nv\r\n");
});

test("every call is counted, also when only some are timed", () => {
  const { say } = linkClient(wholeNode());
  for (let call = 0; call < 1000; call++) say("GET k\r\nPUBLISH c m");
  const info = say("INFO commandstats");
  expect(info).toContain("cmdstat_get:calls=1000,");
  expect(info).toContain("cmdstat_publish:calls=1000,");
});

test("short and long arguments of host commands keep their bytes", () => {
  const { say } = linkClient(wholeNode());
  for (const name of ["\xff", "ab\xe9", "a".repeat(64), "b".repeat(65), "\xfe".repeat(600)]) {
    expect(say(`SUBSCRIBE ${name}`)).toContain(`$${name.length}\r\n${name}\r\n`);
    say("UNSUBSCRIBE");
    expect(say(`COMMAND GETKEYS get ${name}`)).toBe(`*1\r\n$${name.length}\r\n${name}\r\n`);
  }
});

test("the rest of a large argument is read directly into its place", () => {
  const node = wholeNode();
  const writer = linkClient(node);
  const other = linkClient(node);
  other.say("CONFIG SET slowlog-log-slower-than 0");
  const value = "0123456789".repeat(70_000);
  node.execution.receive(
    writer.client,
    latin1(`*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${value.length}\r\n`),
  );
  other.say("*2\r\n$4\r\nECHO\r\n$6\r\nothers");
  const lengths = [];
  for (let rest = latin1(`${value}\r\n`); rest.length > 0;) {
    const { bytes, offset, lengthMax } = node.execution.directInput(writer.client);
    bytes.set(rest.subarray(0, lengthMax), offset);
    node.execution.receiveDirect(writer.client, lengthMax);
    rest = rest.subarray(lengthMax);
    lengths.push(lengthMax);
  }
  expect(lengths).toEqual([524_288, 700_002 - 524_288]);
  expect(writer.say()).toBe("+OK\r\n");
  // The shared region still has the other client's command.
  expect(other.say("SLOWLOG GET 1")).toContain("*1\r\n$3\r\nset\r\n");
  expect(other.say("GET k")).toBe(`$${value.length}\r\n${value}\r\n`);
});

test("after a large argument, only the head of the next command is read into the shared region", () => {
  const node = wholeNode();
  const { client, say } = linkClient(node);
  const lengthsOfReads = (...words: string[]): number[] => {
    const lengths = [];
    for (let rest = encodeCommand(words); rest.length > 0; rest = rest.subarray(lengths.at(-1))) {
      const region = node.execution.directInput(client);
      const part = rest.subarray(0, region?.lengthMax);
      region?.bytes.set(part, region.offset);
      if (region === undefined) node.execution.receive(client, part);
      else node.execution.receiveDirect(client, part.length);
      lengths.push(part.length);
    }
    return lengths;
  };
  const value = "0123456789".repeat(7000);
  expect(lengthsOfReads("SET", "a", value)).toEqual([65_536, 70_030 - 65_536]);
  expect(lengthsOfReads("SET", "b", value)).toEqual([4096, 70_030 - 4096]);
  expect(lengthsOfReads("SET", "c", value.slice(0, 40_000))).toEqual([4096, 40_030 - 4096]);
  expect(lengthsOfReads("SET", "d", value.slice(0, 40_000))).toEqual([40_030]);
  Object.assign(client.link, { usesTls: true });
  for (const key of "ef") expect(lengthsOfReads("SET", key, value)[0]).toBe(65_536);
  expect(say()).toBe("+OK\r\n".repeat(6));
  expect(say("GET b") === `$70000\r\n${value}\r\n`).toBe(true);
  expect(say("GET c") === `$40000\r\n${value.slice(0, 40_000)}\r\n`).toBe(true);
});
