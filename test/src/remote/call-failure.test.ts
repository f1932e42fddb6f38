import { expect, test } from "bun:test";
import { CallFailure } from "../../../src/remote/call-failure.ts";

test("only the server's own reply makes a refusal", () => {
  expect(new CallFailure("refused", "", "NOAUTH needed").refusal).toBe("needs-password");
  expect(new CallFailure("refused", "LOADING:1 replied", "ERR no").refusal).toBeUndefined();
  expect(new CallFailure("unreachable", "", "LOADING").refusal).toBeUndefined();
});

test("another error keeps its message", () => {
  const failure = new CallFailure("timeout", "late");
  expect(CallFailure.from(failure)).toBe(failure);
  expect(CallFailure.from(new Error("other"))).toMatchObject({ code: "lost", message: "other" });
});
