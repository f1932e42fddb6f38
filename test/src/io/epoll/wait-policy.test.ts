import { expect, test } from "bun:test";
import { WaitPolicy } from "../../../../src/io/epoll/wait-policy.ts";

/**
 * Calls `shouldNap` repeatedly and counts the results. Between two waits `stepMs` pass, and `clients` are active in turns.
 */
function choices(
  policy: WaitPolicy,
  run: { clients: number; stepMs: number; waits: number; caught: () => boolean },
) {
  const counts = { sleep: 0, nap: 0 };
  const activeIn = new Array<number>(run.clients).fill(-1);
  for (let wait = 0; wait < run.waits; wait++) {
    const client = wait % run.clients;
    if (activeIn[client] !== policy.window) {
      activeIn[client] = policy.window;
      policy.countActive();
    }
    const naps = policy.shouldNap(1000 + wait * run.stepMs);
    counts[naps ? "nap" : "sleep"]++;
    if (naps) policy.recordAttempt(run.caught());
  }
  return counts;
}

test("sleeps for one busy client", () => {
  const policy = new WaitPolicy();
  const counts = choices(policy, { clients: 1, stepMs: 0.02, waits: 1000, caught: () => true });
  expect(counts.sleep).toBe(1000);
  expect(counts.nap).toBe(0);
});

test("naps while requests of many busy clients arrive", () => {
  const policy = new WaitPolicy();
  const counts = choices(policy, { clients: 50, stepMs: 0.01, waits: 2000, caught: () => true });
  expect(counts.nap).toBeGreaterThan(1700);
});

test("naps longer for more clients, up to a limit", () => {
  const naps = [20, 40, 1000].map((clients) => {
    const policy = new WaitPolicy();
    choices(policy, { clients, stepMs: 0.0001, waits: 20_000, caught: () => true });
    return policy.napMicroseconds;
  });
  expect(naps).toEqual([24, 48, 60]);
});

test("stops staying awake when that is useless, and tries again occasionally", () => {
  const policy = new WaitPolicy();
  choices(policy, { clients: 50, stepMs: 0.02, waits: 1000, caught: () => true });
  const counts = choices(policy, { clients: 50, stepMs: 0.02, waits: 3200, caught: () => false });
  expect(counts.nap).toBeGreaterThan(50);
  expect(counts.nap).toBeLessThan(200);
});

test("does not nap for many clients that send rarely", () => {
  const policy = new WaitPolicy();
  const counts = choices(policy, { clients: 50, stepMs: 0.5, waits: 3200, caught: () => false });
  expect(counts.nap).toBe(0);
  expect(counts.sleep).toBeGreaterThan(3000);
});
