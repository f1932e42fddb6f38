import { expect, test } from "bun:test";
import { systemFunctions, systemFunctionsOnDemand } from "../../../src/io/system-library.ts";

const signature = { args: [], returns: "i32" } as const;

test("a function of the C library is loaded once, and can be called", () => {
  const library = systemFunctionsOnDemand({ getpid: signature });
  expect(library()?.getpid()).toBe(process.pid);
  expect(library()).toBe(library());
});

test("if one function is missing, there are none", () => {
  expect(systemFunctions({ getpid: signature, no_such_function: signature })).toBeUndefined();
});
