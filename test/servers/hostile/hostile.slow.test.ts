/** Runs a few rounds of each random attack. Replay a failure with ATOLL_SEED; `npm run soak` runs many rounds. */

import { test } from "bun:test";
import { effort } from "../../support/run/effort.ts";
import { testSeed as seed } from "../../support/run/seed.ts";
import { commands, members, primary, replicas } from "./attacks.ts";

const timeoutMs = 60_000;

test(
  `any command with any arguments (ATOLL_SEED=${seed})`,
  () => commands(seed, effort(10, 40), false),
  timeoutMs,
);
test(
  `the same at a cluster node (ATOLL_SEED=${seed})`,
  () => commands(seed, effort(10, 40), true),
  timeoutMs,
);
test(`any message on the bus (ATOLL_SEED=${seed})`, () => members(seed, effort(2, 5)), timeoutMs);
test(`any reply of a primary (ATOLL_SEED=${seed})`, () => primary(seed, effort(5, 20)), timeoutMs);
test(
  `any request of a replica (ATOLL_SEED=${seed})`,
  () => replicas(seed, effort(5, 20)),
  timeoutMs,
);
