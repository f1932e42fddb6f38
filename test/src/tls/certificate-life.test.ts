import { expect, test } from "bun:test";
import { lifeOf, stateOf } from "../../../src/tls/certificate-life.ts";
import { createIdentity } from "../../../src/tls/certificates.ts";

const DAY = 86_400_000;

test.each([
  [90, undefined, ["server"], "ok"],
  [20, undefined, ["server", "client"], "expiring"],
  [-1, undefined, ["server"], "expired"],
  [90, -1, ["server"], "expired"],
  [90, 5, ["server"], "expiring"],
  [90, undefined, ["client"], "not-for-servers"],
])(
  "valid for %p days, its issuer for %p, used as %j: %s",
  (validDays, issuerDays, usage, state) => {
    const issuer = createIdentity({ name: "between", usage: "authority", validDays: issuerDays });
    const { cert } = createIdentity({ name: "node", issuer, usage, validDays });
    const pem = `\xef\xbb\xbf${cert}${issuer.key}${issuer.cert}`.replaceAll("\n", "\r\n");
    expect(stateOf(lifeOf(pem), Date.now(), false)).toBe(state);
  },
);

test("a certificate that a program renews is named in the last quarter of a short life", () => {
  const life = { startMs: DAY, endMs: 5 * DAY, ownEndMs: 5 * DAY, isForServers: true };
  const states = [0.9, 3.9, 4.1].map((days) => stateOf(life, days * DAY, true));
  expect(states).toEqual(["early", "ok", "expiring"]);
});
