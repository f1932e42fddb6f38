/**
 * Many seeds of the uplink's model.
 *
 *   SOAK_ROUNDS   number of seeds, default 500
 *   ATOLL_SEED    the first one
 */
import { expect, test } from "bun:test";
import { runModel } from "../servers/uplink/model-process.ts";
import { soakSeed as seed } from "../support/run/seed.ts";

const count = Number(process.env["SOAK_ROUNDS"] ?? 500);

test(
  `${count} seeds of the uplink's model, from seed ${seed}`,
  async () => {
    const output = await runModel(seed, count);
    process.stderr.write(output);
    expect(output).toStartWith(`${count} passed, 0 failed`);
  },
  count * 60_000,
);
