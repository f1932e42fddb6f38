import { expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { Prng } from "../../../../src/base/prng.ts";
import { RequestReader } from "../../../../src/proxy/spread/request.ts";
import { commandOf } from "../../../support/plain/spread-rig.ts";
import { effort, orSoak } from "../../../support/run/effort.ts";
import { testSeed } from "../../../support/run/seed.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

const node = wholeNode();

/** Returns the engine's replies. Those to ECHO and to unknown commands show the arguments. */
function run(input: string): string {
  const { client, say } = linkClient(node);
  if (input !== "") node.execution.receive(client, latin1(input));
  node.lifecycle.close(client);
  return say();
}

function expectAsEngine(input: string, pieceLength: () => number): void {
  const reader = new RequestReader();
  let forwarded = "";
  for (let at = 0; at < input.length && !reader.isMalformed;) {
    const from = at;
    at += pieceLength();
    reader.push(latin1(input.slice(from, at)));
    for (let next = reader.peek(2 ** 29, true); next; next = reader.peek(2 ** 29, true)) {
      expect(latin1Text(next.view())).toBe(commandOf(...next.words().map(latin1Text)));
      forwarded += latin1Text(next.view());
      reader.consume();
    }
  }
  const error = reader.isMalformed ? run(latin1Text(reader.rest())) : "";
  if (reader.isMalformed)
    expect([input, error]).toEqual([input, expect.stringMatching(/^-ERR Protocol/)]);
  expect([input, run(forwarded) + error]).toEqual([input, run(input)]);
}

const whole = [
  "*2\r\n$4\r\nECHO\r\n$2\r\nab\r\n",
  'ECHO "a\\x41\\n" \r\n',
  "x 'b\\'c' d\n",
  "*2\r\n$4\r\nECHO\r\n$0\r\n\r\n",
  "*0\r\n",
  "*-1\r\n",
];
const bits = [
  "\r",
  "\n",
  "\r\n",
  "*",
  "$",
  "-",
  "+",
  "0",
  "1",
  "2",
  " ",
  "\t",
  "\v",
  "\f",
  '"',
  "'",
  "\\",
  "\0",
  "\xa0",
  "9".repeat(19),
];

test("damaged input, in any pieces, means what it means to the engine", () => {
  const random = new Prng(testSeed);
  for (let count = effort(1500, orSoak(10_000, 50_000)); count > 0; count--) {
    let input = random.pick(whole) + random.pick(whole) + random.pick(whole);
    for (let changes = random.below(3); changes > 0; changes--) {
      const at = random.below(input.length);
      input = input.slice(0, at) + random.pick(bits) + input.slice(at + random.below(2));
    }
    input = input.slice(0, input.length - random.below(2) * random.below(20));
    expectAsEngine(input, () => 1 + random.below(random.pick([2, 100])));
  }
});

test.each(["ECHO ", "*", "*1\r\n$"])("a long line after %j", (start) => {
  for (const length of [60_000, 70_000])
    for (const end of ["", "\r\n"]) expectAsEngine(start + "1".repeat(length) + end, () => 100_000);
});

test("before the login, only small commands are read", () => {
  for (const input of ["*11\r\n", "*1\r\n$16385\r\n"]) {
    const reader = new RequestReader();
    reader.push(latin1(input));
    reader.peek(2 ** 29, false);
    expect(reader.isMalformed).toBe(true);
  }
});

test("input that piles up behind an incomplete command is copied only when it has doubled", () => {
  const command = latin1(commandOf("SET", "k", "v".repeat(1000)));
  const reader = new RequestReader();
  reader.push(command.subarray(0, 100));
  expect(reader.peek(2 ** 29, true)).toBeUndefined();
  reader.push(command.subarray(100));
  const buffers = new Set<ArrayBufferLike>();
  for (let count = 0; count < 1000; count++) {
    reader.push(command);
    buffers.add(reader.rest().buffer);
  }
  expect(buffers.size).toBeLessThan(12);
});
