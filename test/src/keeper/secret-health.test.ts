import { expect, test } from "bun:test";
import { secretsDigest } from "../../../src/box/digests.ts";
import { healthOf } from "../../../src/keeper/health.ts";
import { Secret } from "../../../src/secret/secret.ts";
import { surveyOf } from "./sites.ts";

/** Each word is the secret file of a box, with a letter for each secret. The node of "?" has not sent its digest yet. */
function healthWith(files: string[]) {
  const nodes = files.map((file, at) => {
    const secrets = [...file].map((letter) => new Secret(letter));
    const digests = file === "?" ? {} : secretsDigest({ secrets, siteId: "site" });
    return [`${"abc"[at]}:7000`, { digests }];
  });
  const details = { nodes: Object.fromEntries(nodes), site: { shape: { shards: 1 } } };
  return healthOf(surveyOf({ a: "X", b: "x", c: "witness -" }, details));
}

test.each([
  ["o o o", []],
  ["n n ?", []],
  ["on on on", ["secret-changing"]],
])("the files %s are healthy, with the notes %j", (files, codes) => {
  const { level, notes } = healthWith(files.split(" "));
  expect([level, notes.map(({ code }) => code)]).toEqual(["healthy", codes]);
});

test.each([
  ["on on o", "secret-missing c", "on on on"],
  ["on o o", "secret-missing b,secret-missing c", "on on on"],
  ["n n on", "secret-outdated c", "n n n"],
  ["on n ?", "secret-outdated a", "n n ?"],
  ["n on o", "secret-missing c", "n n n"],
  ["ox on on", "secret-missing a", "on on on"],
  ["no on on", "secret-missing a", "on on on"],
  ["on on np", "secret-missing a,secret-missing b", "np np np"],
])("the files %s are at risk with %s, and the advice leads to %s", (start, found, end) => {
  const files = start.split(" ");
  const { level, causes, notes } = healthWith(files);
  expect([level, notes]).toEqual(["at-risk", []]);
  expect(causes.map(({ code, subject }) => `${code} ${subject}`).join()).toBe(found);
  for (let pass = 0; pass < 2; pass++)
    for (const { subject, remedies } of healthWith(files).causes)
      files["abc".indexOf(subject)] = files["abc".indexOf(remedies[0].values.other)];
  expect([files.join(" "), healthWith(files).level]).toEqual([end, "healthy"]);
});

test("a digest has 16 bits for each secret, and differs between sites", () => {
  const secrets = [new Secret("old"), new Secret("new")];
  const [one, other] = ["one", "other"].flatMap((siteId) =>
    Object.values(secretsDigest({ secrets, siteId })),
  );
  expect(one).toMatch(/^[0-9a-f]{4},[0-9a-f]{4}$/);
  expect(one).not.toBe(other);
});
