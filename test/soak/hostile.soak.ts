/**
 * Random attacks on every port, with new servers for each seed.
 *
 *   ATOLL_SEED    the first seed, default: from the clock
 *   ATOLL_SEEDS    number of seeds, default 20
 */
import { test } from "bun:test";
import { commands, members, primary, replicas } from "../servers/hostile/attacks.ts";
import { soakSeed as first } from "../support/run/seed.ts";

const count = Number(process.env["ATOLL_SEEDS"] ?? 20);
const timeoutMs = 10 * 60_000;

for (let seed = first; seed < first + count; seed++) {
  test(`commands (ATOLL_SEED=${seed})`, () => commands(seed, 500, seed % 2 === 0), timeoutMs);
  test(`bus messages (ATOLL_SEED=${seed})`, () => members(seed, 40), timeoutMs);
  test(`a primary's answers (ATOLL_SEED=${seed})`, () => primary(seed, 200), timeoutMs);
  test(`requests of replicas (ATOLL_SEED=${seed})`, () => replicas(seed, 500), timeoutMs);
}
