import { expect, test } from "bun:test";
import { WaitMode, WaitPolicy } from "../../../../src/io/epoll/wait-policy.ts";

/**
 * Calls `choose` repeatedly and counts the results. Between two waits `stepMs` pass, and `clients` are active in turns.
 */
function choices(
  policy: WaitPolicy,
  run: { clients: number; stepMs: number; waits: number; caught: (choice: WaitMode) => boolean },
): Record<WaitMode, number> {
  const counts = { [WaitMode.Sleep]: 0, [WaitMode.Spin]: 0, [WaitMode.Nap]: 0 };
  const activeIn = new Array<number>(run.clients).fill(-1);
  for (let wait = 0; wait < run.waits; wait++) {
    const client = wait % run.clients;
    if (activeIn[client] !== policy.window) {
      activeIn[client] = policy.window;
      policy.countActive();
    }
    const choice = policy.choose(1000 + wait * run.stepMs);
    counts[choice]++;
    if (choice !== WaitMode.Sleep) policy.recordAttempt(run.caught(choice));
  }
  return counts;
}

test("spins for one busy client", () => {
  const policy = new WaitPolicy(true);
  const counts = choices(policy, { clients: 1, stepMs: 0.02, waits: 1000, caught: () => true });
  expect(counts[WaitMode.Spin]).toBeGreaterThan(950);
  expect(counts[WaitMode.Nap]).toBe(0);
});

test("naps while requests of many busy clients arrive", () => {
  const policy = new WaitPolicy(true);
  const counts = choices(policy, { clients: 50, stepMs: 0.01, waits: 2000, caught: () => true });
  expect(counts[WaitMode.Nap]).toBeGreaterThan(1700);
});

test("naps longer for more clients, up to a limit", () => {
  const naps = [20, 40, 1000].map((clients) => {
    const policy = new WaitPolicy(true);
    choices(policy, { clients, stepMs: 0.0001, waits: 20_000, caught: () => true });
    return policy.napMicroseconds;
  });
  expect(naps).toEqual([24, 48, 60]);
});

test("stops staying awake when that is useless, and tries again occasionally", () => {
  const policy = new WaitPolicy(true);
  choices(policy, { clients: 1, stepMs: 0.02, waits: 1000, caught: () => true });
  const counts = choices(policy, { clients: 1, stepMs: 5, waits: 3200, caught: () => false });
  expect(counts[WaitMode.Spin]).toBeGreaterThan(50);
  expect(counts[WaitMode.Spin]).toBeLessThan(200);
});

test("does not nap for many clients that send rarely", () => {
  const policy = new WaitPolicy(true);
  const counts = choices(policy, { clients: 50, stepMs: 0.5, waits: 3200, caught: () => false });
  expect(counts[WaitMode.Nap]).toBe(0);
  expect(counts[WaitMode.Sleep]).toBeGreaterThan(3000);
});

test("does not spin on a machine with one processor", () => {
  const policy = new WaitPolicy(false);
  const counts = choices(policy, { clients: 1, stepMs: 0.02, waits: 1000, caught: () => true });
  expect(counts[WaitMode.Spin]).toBe(0);
});
