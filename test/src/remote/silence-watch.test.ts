import { afterEach, beforeEach, expect, jest, mock, test } from "bun:test";
import { SilenceWatch } from "../../../src/remote/silence-watch.ts";

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

test("received bytes extend the deadline, and further requests do not", () => {
  const link = { receivedMs: 0 };
  const onSilence = mock();
  const watch = new SilenceWatch(link, 1000, onSilence);
  watch.beginWait();
  jest.advanceTimersByTime(900);
  link.receivedMs = performance.now();
  jest.advanceTimersByTime(900);
  watch.beginWait();
  expect(onSilence).not.toHaveBeenCalled();
  jest.advanceTimersByTime(200);
  expect(onSilence).toHaveBeenCalledTimes(1);
});

test("an idle connection may be silent, and then keeps no timer", () => {
  const onSilence = mock();
  const watch = new SilenceWatch({ receivedMs: 0 }, 1000, onSilence);
  watch.beginWait();
  watch.endWait();
  jest.advanceTimersByTime(5000);
  expect(jest.getTimerCount()).toBe(0);
  watch.beginWait();
  jest.advanceTimersByTime(900);
  expect(onSilence).not.toHaveBeenCalled();
});
