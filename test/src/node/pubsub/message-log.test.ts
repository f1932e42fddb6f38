import { expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { MessageLog } from "../../../../src/node/pubsub/message-log.ts";

function add(log: MessageLog<string>, topic: string, text: string): void {
  log.begin(topic, text.length + 20);
  log.put(latin1("*1\r\n"), 0, 4);
  log.putBulk(latin1(`-${text}-`), 1, text.length);
  log.end();
}
const encoded = (text: string, mark = "*"): string => `${mark}1\r\n$${text.length}\r\n${text}\r\n`;
const segments = (log: MessageLog<string>): string[][] =>
  Array.from({ length: log.segmentCount }, (_, at) => [
    log.topicAt(at),
    latin1Text(log.bytes.subarray(log.startOf(at), log.endOf(at))),
  ]);

test("consecutive messages of a topic form a segment", () => {
  const log = new MessageLog<string>();
  for (const topic of "aaba") add(log, topic, "x");
  expect(segments(log)).toEqual([
    ["a", encoded("x").repeat(2)],
    ["b", encoded("x")],
    ["a", encoded("x")],
  ]);
  log.clear();
  add(log, "a", "y");
  expect(segments(log)).toEqual([["a", encoded("y")]]);
});

test("messages of any length survive the growth of the buffer", () => {
  const log = new MessageLog<string>();
  const texts = [0, 9, 10, 64, 65, 100, 200_000].map((length) => "x".repeat(length));
  for (const text of texts) add(log, "a", text);
  expect(segments(log)).toEqual([["a", texts.map((text) => encoded(text)).join("")]]);
});

test("RESP3 changes the first byte of each message from an offset on", () => {
  const log = new MessageLog<string>();
  add(log, "a", "*");
  for (let count = 0; count < 2000; count++) add(log, "b", "*");
  log.mark(3, log.startOf(1));
  expect(segments(log)).toEqual([
    ["a", encoded("*")],
    ["b", encoded("*", ">").repeat(2000)],
  ]);
});
