import { expect, spyOn, test } from "bun:test";
import { latin1 } from "../../../../src/base/bytes/bytes.ts";
import { Prng } from "../../../../src/base/prng.ts";
import { sampleEvery, timedCallsMin } from "../../../../src/node/execution/timing.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

/** Returns the commands in RESP. Inline commands never form a run. */
function encoded(lines: readonly string[]): string {
  const array = (words: string[]): string =>
    `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
  return lines.map((line) => array(line.split(" "))).join("");
}

/** Returns a node that has published so often that it no longer measures each call. */
function busyNode() {
  const node = wholeNode();
  node.diagnostics.commandStats.of("publish").calls = timedCallsMin + 1;
  const sender = linkClient(node);
  const listener = linkClient(node);
  listener.say("SUBSCRIBE a b\r\nPSUBSCRIBE b*");
  const repeat = spyOn(node.engine, "repeat");
  return {
    node,
    sender,
    listener,
    repeat,
    send: (text: string): void => node.execution.receive(sender.client, latin1(text)),
    repeats: (): number => repeat.mock.results.filter(({ value }) => value).length,
  };
}

const run = Array.from({ length: sampleEvery - 1 }, (_, at) => `PUBLISH a ${at}`);

test("a pipeline of PUBLISH resumes the engine once for each measured call", () => {
  const { node, sender, send } = busyNode();
  const resume = spyOn(node.engine, "resume");
  send(encoded(Array(4 * sampleEvery).fill("PUBLISH a x")));
  expect(sender.say()).toBe(":1\r\n".repeat(4 * sampleEvery));
  expect(resume).toHaveBeenCalledTimes(4);
});

test("runs change no reply, message or count, wherever the input is cut", () => {
  const others = [
    ...["publish b x", "PUBLISH a", "PUBLISH a b c", "SPUBLISH a x", "INCR a", "MULTI", "EXEC"],
    ...["EXEC", "CLIENT REPLY SKIP", "SUBSCRIBE a", "RESET", `PUBLISH b ${"x".repeat(5000)}`],
  ];
  const prng = new Prng(1);
  const quick = busyNode();
  const plain = busyNode();
  plain.repeat.mockReturnValue(false);
  for (let round = 0; round < 80; round++) {
    const lines = Array.from({ length: 30 }, (_, at) =>
      prng.chance(0.85) ? `PUBLISH ${prng.pick(["a", "b", "bc", "c"])} ${at}` : prng.pick(others),
    );
    const text = encoded([...lines, "RESET"]);
    const cut = prng.below(text.length);
    const [got, expected] = [quick, plain].map(({ node, sender, listener, send }) => {
      send(text.slice(0, cut));
      const early = sender.say();
      send(text.slice(cut));
      node.publisher.flush();
      const counts = [
        node.engine.commandsRun(sender.client.handle),
        node.diagnostics.commandStats.of("publish").calls,
      ];
      return [early, sender.say(), listener.say(), counts];
    });
    expect(got).toEqual(expected);
  }
  const total = ({ sender }: typeof quick) =>
    sender.say("INFO stats").match(/total_commands_processed:\d+/g);
  expect(total(quick)).toEqual(total(plain));
  expect(quick.repeats()).toBeGreaterThan(200);
});

test("each PUBLISH of a restricted user is checked", () => {
  const { sender, send } = busyNode();
  sender.say("ACL SETUSER some on nopass +@all resetchannels &a\r\nAUTH some x");
  send(encoded(["PUBLISH a x", "PUBLISH b x", "PUBLISH a x"]));
  expect(sender.say()).toMatch(/^:1\r\n-NOPERM .*\r\n:1\r\n$/);
});

test.each([
  ["commandlog-request-larger-than", "large-request"],
  ["commandlog-reply-larger-than", "large-reply"],
])("with a low %s each PUBLISH is logged", (directive, log) => {
  const { sender, listener, send } = busyNode();
  sender.say(`CONFIG SET ${directive} 1\r\nCOMMANDLOG RESET ${log}`);
  send(encoded(run));
  listener.say("RESET");
  expect(listener.say(`COMMANDLOG GET -1 ${log}`).match(/PUBLISH/g)).toHaveLength(run.length);
});

test("messages that may take long form no run", () => {
  const { listener, send, repeats } = busyNode();
  send(encoded(run.map((line) => line + "x".repeat(5000))));
  listener.say(`PSUBSCRIBE ${Array.from({ length: 100 }, (_, at) => at).join(" ")}`);
  send(encoded(run));
  expect(repeats()).toBe(0);
});

test("a known script in a transaction takes the quick path, at the transaction's time", () => {
  const node = wholeNode();
  const { say } = linkClient(node);
  const script = `EVAL "return redis.call('PTTL', 'k')" 0`;
  say(script);
  let nowMs = node.clock.nowMs();
  node.clock.wallMs = () => ++nowMs;
  const general = spyOn(node.handlers, "run");
  const replies = say(["MULTI", "SET k v PX 1000", script, script, "EXEC"].join("\r\n"));
  expect(replies).toEndWith("*3\r\n+OK\r\n:1000\r\n:1000\r\n");
  expect(general).not.toHaveBeenCalled();
});
