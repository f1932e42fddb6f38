/** Random commands on a stream, compared with a sorted list. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { type Reply, sound, startEngines } from "../../../support/engine/harness.ts";
import { open } from "../../../support/engine/streams.ts";
import {
  between,
  forAll,
  listOf,
  repeated,
  stepsOf,
  weighted,
} from "../../../support/run/property.ts";

for (const instance of await startEngines()) {
  describe(`streams (${instance.name})`, () => {
    test("random commands match a sorted list", async () => {
      const pair = fc.tuple(
        fc.nat(5).map((number) => `f${number}`),
        fc.oneof(fc.nat(0xffff_ffff).map(String), repeated("v", 99)),
      );
      const operations = weighted(
        [33, fc.record({ add: between(1, 3), pairs: listOf(pair, 3, 1) })],
        [9, fc.record({ delete: fc.nat() })],
        [3, fc.record({ maxLength: fc.nat(59) })],
        [1, fc.record({ minId: fc.nat() })],
        [14, fc.record({ from: fc.nat(), span: fc.nat(29) })],
      );
      for (const entriesMax of [3, 100, 0]) {
        await forAll(1, stepsOf(operations, 1500), (steps) => {
          const session = open(instance, entriesMax);
          let model: [number, string[]][] = [];
          let last = 0;
          const show = (list: typeof model): Reply => list.map(([id, f]) => [`${id}-0`, f]);
          const expectLeft = (left: typeof model, ...command: (string | number)[]): void => {
            expect(session.call(...command)).toBe(model.length - left.length);
            model = left;
          };
          for (const [index, step] of steps.entries()) {
            if ("add" in step) {
              last += step.add;
              expect(session.call("XADD", "s", `${last}-0`, ...step.pairs.flat())).toBe(
                `${last}-0`,
              );
              model.push([last, step.pairs.flat()]);
            } else if ("delete" in step) {
              const gone = step.delete % (last + 3);
              expectLeft(
                model.filter(([id]) => id !== gone),
                "XDEL",
                "s",
                `${gone}-0`,
              );
            } else if ("maxLength" in step) {
              const left = model.slice(Math.max(0, model.length - step.maxLength));
              expectLeft(left, "XTRIM", "s", "MAXLEN", step.maxLength);
            } else if ("minId" in step) {
              const least = step.minId % (last + 3);
              expectLeft(
                model.filter(([id]) => id >= least),
                "XTRIM",
                "s",
                "MINID",
                least,
              );
            } else {
              const from = step.from % (last + 3);
              const to = from + step.span;
              const range = model.filter(([id]) => id >= from && id <= to);
              expect(session.call("XRANGE", "s", from, to)).toEqual(show(range));
              const back = range.toReversed().slice(0, 5);
              expect(session.call("XREVRANGE", "s", to, from, "COUNT", 5)).toEqual(show(back));
            }
            if (index % 300 === 0) expect(sound(instance)).toBe(true);
          }
          expect(session.call("XLEN", "s")).toBe(model.length);
          expect(session.call("XRANGE", "s", "-", "+")).toEqual(show(model));
          expect(sound(instance)).toBe(true);
        });
      }
    });
  });
}
