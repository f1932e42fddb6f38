import { ptr } from "bun:ffi";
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

test("an array keeps its address if it has more than 1000 bytes or its own buffer", () => {
  const arrays = [new Uint8Array(1001), new Uint8Array(new ArrayBuffer(8))];
  const addresses = arrays.map((array) => ptr(array));
  const views = arrays.map((array) => new Uint8Array(array.buffer));
  Bun.gc(true);
  expect(views.map((view) => ptr(view))).toEqual(addresses);
});
