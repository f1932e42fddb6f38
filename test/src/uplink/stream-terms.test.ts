import { expect, test } from "bun:test";
import { StreamSource } from "../../../src/uplink/stream.ts";
import { StreamTerms } from "../../../src/uplink/stream-terms.ts";

test("the backlog is counted once, unless the site refuses the count", () => {
  const terms = new StreamTerms(new StreamSource("key", "p:"), 5, false);
  const keyState = { added: 90, length: 90, last: 90n, page: { count: 1, words: [`${1.7e12}-0`] } };
  const termsAfter = (reply) => {
    const steps = terms.of(
      keyState,
      { through: 10n, count: 10 },
      "own",
      new Map([["old", { through: 99n }]]),
    );
    const first = steps.next();
    return first.done ? first.value : steps.next([reply]).value;
  };
  const busy = { type: "error", text: "BUSY", items: [] };
  const counted = { type: "array", items: [{ text: "80" }] };
  expect([busy, counted, busy].map(termsAfter)).toEqual(["0 5 0", "0 5 80", "0 5 80"]);
});

test.each(["deletes old entries all the time", "refuses each count"])(
  "counting backs off at a site that %s",
  (trouble) => {
    const terms = new StreamTerms(new StreamSource("key", "p:"), 5, false);
    const cursors = new Map([["old", { through: 10n ** 9n }]]);
    const page = { count: 1, words: [`${1.7e12}-0`] };
    let counts = 0;
    for (let sent = 0; sent < 100; sent++) {
      const keyState = { added: 1e6, length: 1e6 - 2000 * sent, first: 1n, last: 10n ** 6n, page };
      const count = 999_000 + sent;
      const steps = terms.of(keyState, { through: BigInt(count), count }, "own", cursors);
      if (steps.next().done) continue;
      counts++;
      steps.next([{ items: trouble.startsWith("refuses") ? [] : [{ text: `${1000 - sent}` }] }]);
    }
    expect(counts).toBeWithin(2, 6);
  },
);
