import { expect, test } from "bun:test";
import { runBadFilesSeed } from "./bad-files.ts";

// In seed 29, both copies of a shard are lost, and an empty node does not know that their primary had slots.
// In seeds 20 and 110, the first of two boxes starts from an old image. In 110, the second has no later term.
test.each([1, 3, 4, 6, 7, 12, 20, 29, 110])(
  "no client sees an unannounced loss, seed %d",
  async (seed) => {
    const { error } = await runBadFilesSeed(seed);
    expect(error).toBeUndefined();
  },
);
