/** The groups in which the uplink stores its progress are hidden from applications. */
import { expect, test } from "bun:test";
import { Notify } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { Prng } from "../../../../src/base/prng.ts";
import { Session } from "../../../support/engine/harness.ts";
import { effects, fieldsOf, run, testStream } from "../../../support/engine/streams.ts";
import { startServer } from "../../../support/servers/server.ts";

const HIDDEN = "atoll-uplink:p";
const HIGHEST = "18446744073709551615-18446744073709551615";
const bookkeeping = [
  `XGROUP CREATE s ${HIDDEN} 0-0`,
  `XGROUP SETID s ${HIDDEN} 2-0`,
  `XGROUP CREATECONSUMER s ${HIDDEN} mark`,
  `XINFO CONSUMERS s ${HIDDEN}`,
  `XGROUP DELCONSUMER s ${HIDDEN} mark`,
  `XGROUP DESTROY s ${HIDDEN}`,
];

function randomCommand(prng: Prng, step: number): string {
  const id = Math.max(step - prng.below(12), 1);
  const group = prng.pick(["a", "z"]);
  const mode = prng.pick(["ACKED", "DELREF", "KEEPREF"]);
  if (prng.chance(0.3)) return `XADD s ${mode} MAXLEN 8 ${step} f v`;
  return prng.pick([
    `XTRIM s MAXLEN ${prng.below(6)} ${mode}`,
    `XTRIM s MINID ~ ${id} ${mode}`,
    `XDELEX s ${mode} IDS 1 ${id}`,
    `XACKDEL s ${group} ${mode} IDS 1 ${id}`,
    `XGROUP CREATE s ${group} ${id}`,
    `XGROUP DESTROY s ${group}`,
    `XREADGROUP GROUP ${group} c STREAMS s >`,
    "XINFO GROUPS s",
    "XINFO STREAM s",
    "XINFO STREAM s FULL",
  ]);
}

testStream("random commands have the same replies and journal with a hidden group", (session) => {
  const transcript = (disturb: () => void) => {
    const prng = new Prng(1);
    run(session, "DEL s", "XADD s 0-1 f v");
    return Array.from({ length: 2000 }, (_, step) => {
      disturb();
      session.journalText();
      return [run(session, randomCommand(prng, step + 1)), effects(session)];
    });
  };
  const prng = new Prng(2);
  const commands = [...bookkeeping, `XREADGROUP GROUP ${HIDDEN} c COUNT 2 STREAMS s >`];
  const withGroup = transcript(() => run(session, prng.pick(commands)));
  expect(withGroup).toEqual(transcript(() => undefined));
  // A replica that can see the group would interpret these options differently.
  expect(String(withGroup)).not.toMatch(/ACKED|DELREF/);
});

testStream("only the exact prefix hides a group", (session) => {
  for (const name of ["atoll-uplink", "ATOLL-UPLINK:p", "atoll-uplink:"])
    run(session, `XGROUP CREATE s ${name} 0`);
  const names = run(session, "XINFO GROUPS s").map((group) => fieldsOf(group).name);
  expect(names).toEqual(["ATOLL-UPLINK:p", "atoll-uplink", "g"]);
});

testStream("changes are journaled, but send no event and abort no transaction", (session) => {
  const watcher = new Session(session.instance);
  run(watcher, "WATCH s", "MULTI");
  session.engine.setSetting(Setting.NotifyEvents, Notify.Stream);
  run(session, ...bookkeeping);
  expect(session.events).toEqual([]);
  run(session, "XGROUP DESTROY s g");
  expect(session.events).toHaveLength(1);
  session.engine.setSetting(Setting.NotifyEvents, 0);
  expect(effects(session).slice(0, -1)).toEqual(
    bookkeeping.filter((line) => line.startsWith("XGROUP")),
  );
  expect(watcher.call("EXEC")).toEqual([]);
});

testStream("the highest ID is stored and journaled as 0-0", (session) => {
  const payload = run(session, bookkeeping[0], "DUMP s");
  run(session, `XGROUP DESTROY s ${HIDDEN}`);
  session.journalText();
  for (const action of ["CREATE", "SETID"]) {
    expect(run(session, `XGROUP ${action} s ${HIDDEN} ${HIGHEST}`, "DUMP s")).toBe(payload);
    expect(effects(session)).toEqual([`XGROUP ${action} s ${HIDDEN} 0-0`]);
  }
  expect(String(run(session, `XGROUP SETID s g ${HIGHEST}`, "XINFO GROUPS s"))).toContain(HIGHEST);
});

test("bookkeeping and scripts under NO-TOUCH neither touch nor invalidate a key", async () => {
  await using stack = new AsyncDisposableStack();
  const args = [
    "--maxmemory-policy",
    "allkeys-lfu",
    "--lfu-log-factor",
    "0",
    "--lfu-decay-time",
    "0",
  ];
  const server = stack.adopt(await startServer({ args }), (it) => it.stop());
  const client = stack.adopt(await server.connect(), (it) => it.close());
  const read = () => client.must("EVAL", "return redis.call('XRANGE', KEYS[1], '-', '+')", 1, "s");
  await client.must("XADD", "s", "*", "f", "v");
  await client.must("CLIENT", "TRACKING", "ON");
  await client.must("XLEN", "s");
  const frequency = await client.must("OBJECT", "FREQ", "s");
  for (const line of bookkeeping) await client.must(...line.split(" "));
  expect(await client.must("INFO", "stats")).toContain("tracking_total_keys:1");
  await client.must("CLIENT", "NO-TOUCH", "ON");
  await read();
  expect(await client.must("OBJECT", "FREQ", "s")).toBe(frequency);
  await client.must("CLIENT", "NO-TOUCH", "OFF");
  await read();
  expect(await client.must("OBJECT", "FREQ", "s")).toBe(frequency + 1);
});
