import { expect, test } from "bun:test";
import { instructionsOfWords, wordsOfInstructions } from "../../../src/resp/site-instructions.ts";

test("the ports of the nodes travel in a box's instructions", () => {
  const nodePorts = [
    { id: "a".repeat(40), plainPort: 6379, sentinelPort: 26_379 },
    { id: "b".repeat(40), plainPort: 0, sentinelPort: 0 },
  ];
  const instructions = {
    health: { level: "healthy", causes: [], reason: "" },
    isUnfit: false,
    nodePorts,
    boxCount: 3,
  };
  expect(instructionsOfWords(wordsOfInstructions(instructions))).toEqual(instructions);
});
