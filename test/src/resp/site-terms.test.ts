import { expect, test } from "bun:test";
import { readSiteFacts, termsOfWords, wordsOfTerms } from "../../../src/resp/site-terms.ts";

const least = { health: { level: "healthy", reason: "" }, isUnfit: false };

test.each([
  least,
  {
    health: { level: "down", reason: "b has a full disk" },
    ...{
      isUnfit: true,
      voterIds: ["a", "b"],
      bootMs: -5,
      ip: "::1",
      machineBytes: 9,
      shares: 2,
      roomBytes: 0,
    },
  },
])("terms arrive as they were sent, also beside later ones", (terms) => {
  expect(termsOfWords([...wordsOfTerms(terms), "later", "1"])).toEqual(terms);
});

test.each(["level fine", "bootMs soon", "shares 0", "roomBytes -1", "ip"])(
  "%s is refused",
  (text) => {
    expect(termsOfWords([...wordsOfTerms(least), ...text.split(" ")])).toBeUndefined();
  },
);

test("a node of the first release has no facts", () => {
  expect(readSiteFacts("cluster_keeper_state:healthy\r\n")).toBeUndefined();
  const info = "voters:3 has_vote:1 current_replicas:a_b refusal:disk"
    .split(" ")
    .map((line) => `cluster_site_${line.replace("a_b", "a b")}\r\n`);
  expect(readSiteFacts(info.join(""))).toEqual({
    ...{ hasVote: true, voterCount: 3, currentIds: ["a", "b"], refusal: "disk" },
  });
});
