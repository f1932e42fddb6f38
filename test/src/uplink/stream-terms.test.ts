import { expect, test } from "bun:test";
import { StreamSource } from "../../../src/uplink/stream.ts";
import { StreamTerms } from "../../../src/uplink/stream-terms.ts";

test("the backlog is counted once, unless the site refuses the count", () => {
  const terms = new StreamTerms(new StreamSource("key", "p:"), 5, false);
  const look = { added: 90, length: 90, last: 90n, page: { count: 1, words: [`${1.7e12}-0`] } };
  const termsAfter = (reply) => {
    const steps = terms.of(
      look,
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
