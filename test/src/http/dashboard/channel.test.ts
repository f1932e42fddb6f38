import { expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { Allowance } from "../../../../src/http/allowance.ts";
import { Channel } from "../../../../src/http/dashboard/channel.ts";

function open() {
  let receive = (_text: string): void => undefined;
  const channel = new Channel((events) => {
    receive = (text) => events.onData(latin1(text));
    return { localIp: "", write() {}, close() {} };
  });
  return { channel, receive };
}

test("replies may arrive in any pieces", async () => {
  const text = "*2\r\n$2\r\n\r\n\r\n-inner\r\n+OK\r\n-ERR last\r\n";
  for (let cut = 1; cut < text.length; cut++) {
    const { channel, receive } = open();
    const exchange = channel.exchange([["A"], ["B"], ["C"]], 1000);
    receive(text.slice(0, cut));
    receive(text.slice(cut));
    const outcome = await exchange;
    expect("bytes" in outcome && [latin1Text(outcome.bytes), outcome.error]).toEqual([
      text,
      "ERR last",
    ]);
  }
});

test.each(["+A\r\n+B\r\n", "HTTP/1.1 400\r\n"])(
  "%j for one command ends the channel",
  async (text) => {
    const { channel, receive } = open();
    const exchange = channel.exchange([["A"]], 1000);
    receive(text);
    expect(await exchange).toEqual({
      code: "silent",
      text: expect.stringContaining("not a valid reply"),
    });
  },
);

test("an error that comes before any command is the reason", async () => {
  const { channel, receive } = open();
  receive("-ERR full\r\n");
  expect(await channel.exchange([["A"]], 1000)).toMatchObject({
    text: "The node has answered: ERR full",
  });
});

test("a connection that is not made in time fails", async () => {
  const { channel } = open();
  const opening = channel.untilOpen(1000);
  channel.tick(1001);
  expect(await opening).toMatchObject({ text: "The node does not answer." });
});

test("calls share one allowance, and give back what they have taken only once", () => {
  const all = new Allowance(10);
  const first = new Allowance(8, all);
  const second = new Allowance(8, all);
  const batch = new Allowance(8, first);
  expect([batch.take(6), second.take(5), second.take(4)]).toEqual([true, false, true]);
  first.release();
  batch.release();
  expect([all.take(7), all.take(6)]).toEqual([false, true]);
});
