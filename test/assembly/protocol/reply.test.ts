import { expect } from "bun:test";
import { Client } from "../../../assembly/abi.ts";
import { encode } from "../../support/engine/harness.ts";
import { testEngines } from "../../support/engine/transcript.ts";

const forms = [
  ["GET missing", "$-1\r\n", "_\r\n"],
  ["LPOP missing 1", "*-1\r\n", "_\r\n"],
  ["TTL missing", ":-2\r\n", ":-2\r\n"],
  ["ZSCORE z m", "$3\r\n1.5\r\n", ",1.5\r\n"],
  ["SMEMBERS s", "*1\r\n$2\r\n-7\r\n", "~1\r\n$2\r\n-7\r\n"],
  ["HGETALL h", "*2\r\n$1\r\nf\r\n$0\r\n\r\n", "%1\r\n$1\r\nf\r\n$0\r\n\r\n"],
] as const;

testEngines("each type of reply in RESP2 and RESP3", (session) => {
  const raw = (line: string): string => session.feed(Buffer.from(`${line}\r\n`)).raw();
  raw('ZADD z 1.5 m\r\nSADD s -7\r\nHSET h f ""');
  for (const [command, resp2] of forms) expect(raw(command)).toBe(resp2);
  session.engine.setClientWord(session.handle, Client.Protocol, 3);
  for (const [command, , resp3] of forms) expect(raw(command)).toBe(resp3);
});

testEngines("a line break in an error cannot begin another reply", (session) => {
  session.feed(encode(["EXPIRE", "k", "1", "a\r\n+OK"]));
  expect(session.raw()).toBe("-ERR Unsupported option a  +OK\r\n");
});
