import { expect, test } from "bun:test";
import { usualCause } from "../../../src/health/cause.ts";
import { healthFrom } from "../../../src/health/site.ts";
import {
  instructionsOfWords,
  readSiteFacts,
  wordsOfInstructions,
} from "../../../src/resp/site-instructions.ts";

const least = { health: { level: "healthy", causes: [], reason: "" }, isUnfit: false };

test.each([
  least,
  {
    health: healthFrom("down", [usualCause("disk-full", { subject: "b" })]),
    isUnfit: true,
    voterIds: ["a", "b"],
    bootMs: -5,
    ip: "::1",
    machineBytes: 9,
    shares: 2,
    budgetBytes: 9,
    limitBytes: 8,
    limitingBoxes: ["a", "b:7010"],
    holdBytes: 7,
  },
])("instructions arrive as they were sent, also beside later ones", (instructions) => {
  expect(instructionsOfWords([...wordsOfInstructions(instructions), "later", "1"])).toEqual(
    instructions,
  );
});

test.each(["level fine", "bootMs soon", "shares 0", "limitBytes -1", "ip"])(
  "%s is refused",
  (text) => {
    expect(
      instructionsOfWords([...wordsOfInstructions(least), ...text.split(" ")]),
    ).toBeUndefined();
  },
);

test("a node outside a site has no facts", () => {
  expect(readSiteFacts("cluster_keeper_state:healthy\r\n")).toBeUndefined();
  const info = "voters:3 has_vote:1 current_replicas:a_b refusal:disk"
    .split(" ")
    .map((line) => `cluster_site_${line.replace("a_b", "a b")}\r\n`);
  expect(readSiteFacts(info.join(""))).toEqual({
    hasVote: true,
    voterCount: 3,
    keepsVoters: false,
    currentIds: ["a", "b"],
    refusal: "disk",
  });
});
