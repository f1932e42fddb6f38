import { expect, test } from "bun:test";
import { runtimeLoop } from "../../../src/io/event-loop.ts";
import { expectAtLeast } from "../../support/run/time.ts";

test("actions run in order, after the current turn and its microtasks", async () => {
  const order: string[] = [];
  runtimeLoop.soon(() => order.push("first"));
  runtimeLoop.soon(() => order.push("second"));
  runtimeLoop.serveNow();
  queueMicrotask(() => order.push("microtask"));
  await new Promise<void>((resolve) => runtimeLoop.soon(resolve));
  expect(order).toEqual(["microtask", "first", "second"]);
});

test("a timer waits for its time", () =>
  expectAtLeast(15, () => new Promise<void>((resolve) => runtimeLoop.after(20, resolve))));
