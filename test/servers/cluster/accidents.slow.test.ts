/** Accidents that concern the files and addresses of nodes. `test/soak/accidents.soak.ts` runs all kinds. */
import { test } from "bun:test";
import { scaled } from "../../support/run/machine-speed.ts";
import { runAccidents } from "./accidents.ts";

test(
  "nodes restart with an old nodes.conf, and at each other's addresses",
  async () => {
    await runAccidents({
      seed: 1,
      accidents: [
        "one returns with an old nodes.conf",
        "two swap their addresses",
        "one gets the address of another, which moves",
      ],
    });
  },
  scaled(120_000),
);
