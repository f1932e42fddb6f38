import { afterEach, expect, test } from "bun:test";
import { clientVariable } from "../../../src/terminal/environment.ts";

const { argv, env } = process;
afterEach(() => {
  Object.assign(process, { argv, env });
});

test.each([
  ["cli", { REDISCLI_AUTH: "r", VALKEYCLI_AUTH: "v" }, "r"],
  ["valkey-cli", { REDISCLI_AUTH: "r", VALKEYCLI_AUTH: "v" }, "v"],
  ["cli", { VALKEYCLI_AUTH: "v" }, "v"],
  ["valkey-cli", { REDISCLI_AUTH: "r" }, "r"],
])("%s with %j takes %s", (tool, variables, value) => {
  Object.assign(process, { argv: ["atoll", "main", tool], env: variables });
  expect(clientVariable("AUTH")).toBe(value);
});
