/** The front with a real tunnel, whose primary stops serving while a new client is on its way. */
import { expect, spyOn, test } from "bun:test";
import { latin1 } from "../../../src/base/bytes/bytes.ts";
import { plainWaitExtraMs, tunnelKeptBytesMax } from "../../../src/base/limits.ts";
import { windowBytes } from "../../../src/proxy/tunnel/frames.ts";
import { turningAway } from "../../../src/proxy/turning-away.ts";
import { FrontRig } from "../../support/plain/plain-front.ts";
import { Pair } from "./tunnel/pair.ts";

const noPrimary =
  "-LOADING no primary is available: the primary cannot be reached, or does not serve clients. No command has run.\r\n";

function connected() {
  const pair = Pair.ready();
  const rig = new FrontRig(
    { strategy: "tunnel", owner: pair.tunnel.owner },
    {
      openTunnel: (_, events) => {
        events.onReady();
        return pair.tunnel;
      },
    },
  );
  /** Makes the primary refuse new clients, and keep the tunnel, as it does while other clients are closing. */
  const refuse = () => spyOn(pair.primary.plain, "openDirect").mockReturnValue(undefined);
  return { pair, rig, refuse };
}

test.each(["before", "after"])(
  "a client goes to the successor if this node hears of it %s the primary's refusal",
  (order) => {
    const { pair, rig } = connected();
    const client = rig.open();
    client.say("INCR a");
    // The Open frame has reached the primary, which begins to stop before it has read that frame.
    pair.runTurn();
    pair.primary.execution.receive(pair.carrier, latin1(pair.toPrimary.take()));
    pair.primary.plain.drain();
    if (order === "after") pair.settle();
    rig.change({ strategy: "direct" });
    client.say("INCR a");
    pair.settle();
    rig.pass(100);
    client.say("INCR a");
    expect(client.say("GET a")).toBe("$1\r\n3\r\n");
    expect(client.isClosed).toBe(false);
    expect(rig.front.countWithoutClient).toBe(0);
    expect(pair.admin.say("DBSIZE")).toBe(":0\r\n");
  },
);

test("refused clients wait, and their commands run once when the primary serves again", () => {
  const { pair, rig, refuse } = connected();
  const refusal = refuse();
  // The Pong for this earlier Ping says nothing about the clients.
  pair.runTimers("entry");
  const small = rig.open();
  const large = rig.open();
  small.say("INCR a");
  const value = "x".repeat(windowBytes);
  large.say("*3", "$6", "APPEND", "$1", "b", `$${value.length}`, value);
  pair.settle();
  expect([small.say(), large.say(), rig.front.countClients().waiting]).toEqual(["", "", 2]);
  refusal.mockRestore();
  rig.pass(100);
  pair.settle();
  expect([small.say(), large.say()]).toEqual([":1\r\n", `:${value.length}\r\n`]);
  expect([large.isPaused, rig.front.countWithoutClient]).toEqual([false, 2]);
});

test("a client that is refused again and again gets LOADING at its first deadline", () => {
  const { pair, rig, refuse } = connected();
  refuse();
  const client = rig.open();
  client.say("PING");
  for (const stepMs of [0, 15_000, plainWaitExtraMs - 1, 1]) {
    expect([client.say(), client.isClosed]).toEqual(["", false]);
    rig.pass(stepMs);
    pair.settle();
  }
  expect([client.say(), client.isClosed]).toEqual([noPrimary, true]);
  expect([rig.front.timeoutCount, rig.front.countWithoutClient]).toEqual([1, 0]);
});

test("a refused client whose input was too long to keep gets LOADING at once", () => {
  const { pair, rig, refuse } = connected();
  refuse();
  const client = rig.open();
  client.say("x".repeat(tunnelKeptBytesMax));
  pair.settle();
  expect([client.say(), client.isClosed]).toEqual([noPrimary, true]);
});

test("a script that returns the text of the refusal does not run again", () => {
  const { pair, rig } = connected();
  const client = rig.open();
  const script = `redis.call('incr','a') return redis.error_reply('${turningAway.cannotServe}')`;
  client.say(`EVAL "${script}" 0`);
  pair.settle();
  rig.pass(100);
  pair.settle();
  expect(client.say()).toBe(`-${turningAway.cannotServe}\r\n`);
  expect(pair.admin.say("GET a")).toBe("$1\r\n1\r\n");
});
