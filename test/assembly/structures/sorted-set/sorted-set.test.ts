/** Random commands on a sorted set, compared with a Map of scores. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { type Reply, Session, sound, startEngines } from "../../../support/engine/harness.ts";
import { limits } from "../../../support/engine/sorted-sets.ts";
import { between, commandOf, forAll, stepsOf, weighted } from "../../../support/run/property.ts";

for (const instance of await startEngines()) {
  const session = new Session(instance);
  const call = (...argv: (string | number | Uint8Array)[]): Reply | undefined =>
    session.call(...argv);

  test(`random commands match a model (${instance.name})`, async () => {
    for (const [runs, entries, members] of [
      [1, 8, 40],
      [2, 0, 4000],
    ] as const) {
      limits(instance, entries);
      await forAll(runs, stepsOf(sortedSetCommands(members), 6000), (commands) => {
        call("FLUSHALL");
        const model = new Map<string, number>();
        for (const command of commands)
          expect(call(...command)).toEqual(modelReply(model, command));
        expect(sound(instance)).toBe(true);
      });
    }
  });
}

function sortedSetCommands(members: number): fc.Arbitrary<string[]> {
  const score = weighted([3, between(-3, 8)], [1, between(-24, 975).map((eighths) => eighths / 8)]);
  const member = fc.nat(members - 1).map((number) => `m${number}`);
  const ranks = (fromMax: number, count: number) =>
    fc.nat(fromMax).map((from) => [from, from + count - 1]);
  return weighted(
    [50, commandOf("ZADD", "k", score, member)],
    [20, commandOf("ZREM", "k", member)],
    [4, commandOf("ZRANK", "k", member)],
    [
      4,
      commandOf(
        "ZCOUNT",
        "k",
        score.map((from) => `(${from}`),
        score,
      ),
    ],
    [4, commandOf("ZRANGE", "k", ranks(49, 20), "WITHSCORES")],
    [4, commandOf("ZREVRANGEBYSCORE", "k", score, "-inf", "LIMIT", 1, 10)],
    [6, commandOf("ZPOPMIN", "k", 3)],
    [1, commandOf("ZREMRANGEBYRANK", "k", ranks(39, 30))],
    [7, commandOf("ZCARD", "k")],
  );
}

/** Runs one of `sortedSetCommands` on a Map of scores. */
function modelReply(
  model: Map<string, number>,
  [name, , a = "", b = ""]: readonly string[],
): Reply {
  const ordered = () => [...model].sort(([m, x], [n, y]) => x - y || (m < n ? -1 : 1));
  const ranked = () => ordered().slice(Number(a), Number(b) + 1);
  const removed = (gone: [string, number][]) => gone.filter(([member]) => model.delete(member));
  switch (name) {
    case "ZADD": {
      const { size } = model;
      return model.set(b, Number(a)).size - size;
    }
    case "ZREM":
      return model.delete(a) ? 1 : 0;
    case "ZRANK":
      return model.has(a) ? ordered().findIndex(([member]) => member === a) : null;
    case "ZCOUNT":
      return [...model.values()].filter((x) => x > Number(a.slice(1)) && x <= Number(b)).length;
    case "ZRANGE":
      return ranked().flat().map(String);
    case "ZREVRANGEBYSCORE": {
      const below = ordered().filter(([, score]) => score <= Number(a));
      return below
        .reverse()
        .slice(1, 11)
        .map(([member]) => member);
    }
    case "ZPOPMIN":
      return removed(ordered().slice(0, 3)).flat().map(String);
    case "ZREMRANGEBYRANK":
      return removed(ranked()).length;
    default:
      return model.size;
  }
}
