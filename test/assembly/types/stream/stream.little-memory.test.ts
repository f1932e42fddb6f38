/** The stream commands of Redis 8 while any check for memory may fail. A replica must end up the same. */
import { expect, test } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import type { Prng } from "../../../../src/base/prng.ts";
import { Session, sound } from "../../../support/engine/harness.ts";
import { PressedEngine } from "../../../support/engine/little-memory.ts";
import { run } from "../../../support/engine/streams.ts";
import { loadBuilds } from "../../../support/engine/unit-module.ts";

function randomCommand(prng: Prng, ms: number, added: number): string {
  const id = () => `${ms}-${Math.max(0, added - prng.below(12))}`;
  const references = prng.pick(["KEEPREF", "DELREF", "ACKED"]);
  const group = prng.pick(["g", "h"]);
  return prng.pick([
    "XADD s * f v",
    `XADD s IDMP p${prng.below(3)} ${prng.below(99)} * f v`,
    `XADD s IDMPAUTO p ${references} MAXLEN 20 * f ${prng.below(99)}`,
    `XTRIM s ${references} MAXLEN ${prng.below(30)}`,
    `XREADGROUP GROUP ${group} c COUNT 3 CLAIM ${prng.pick([0, 1000])} STREAMS s >`,
    `XNACK s ${group} SILENT IDS 2 ${id()} ${id()} FORCE`,
    `XACKDEL s ${group} ${references} IDS 1 ${id()}`,
    `XDELEX s ${references} IDS 1 ${id()}`,
    `XACK s ${group} ${id()} ${id()} ${id()}`,
    "COPY s t REPLACE",
  ]);
}

/** Returns XINFO without what only the node knows that has served the clients. */
function replicated(session: Session, key: string): string {
  const info = String(run(session, `XINFO STREAM ${key} FULL COUNT 0`));
  return info.replace(/(iids-duplicates|entries-read|lag),\d*/g, "");
}

test("a refused command changes nothing, and one that stops early journals what it did", async () => {
  const first = await loadBuilds();
  const second = await loadBuilds();
  const verify = first.find((build) => build.name === "engine-verify")!;
  const pressed = new PressedEngine({ pressed: verify, replica: second[0]! }, 8);
  const { prng, nowMs, instance, twin } = pressed;
  const reader = new Session(instance, { nowMs });
  const replica = new Session({ ...instance, engine: twin }, { nowMs });
  for (const engine of [pressed.engine, twin]) engine.setSetting(Setting.StreamNodeMaxEntries, 5);
  for (const group of "gh") {
    pressed.run(0, ["XGROUP", "CREATE", "s", group, "0", "MKSTREAM"]);
    pressed.run(0, ["XGROUP", "CREATECONSUMER", "s", group, "c"]);
  }
  let added = 0;
  for (let step = 1; step <= 3000; step++) {
    const command = randomCommand(prng, nowMs, added);
    pressed.answer(prng.chance(0.3) ? prng.below(5) : undefined);
    const reply = pressed.run(0, command.split(" "));
    pressed.relieve();
    if (command.startsWith("XADD") && typeof reply === "string") {
      added = Math.max(added, Number(reply.split("-")[1]));
    }
    if (step % 100 !== 0) continue;
    for (const key of "st") expect(replicated(replica, key)).toBe(replicated(reader, key));
    expect(sound(instance)).toBe(true);
  }
  expect(pressed.counts.refused).toBeGreaterThan(100);
});
