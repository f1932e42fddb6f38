import { expect, test } from "bun:test";
import { runBadFilesSeed } from "./bad-files.ts";

test.each([1, 2, 3, 4, 5, 6, 7, 12])(
  "no client sees an unannounced loss, seed %d",
  async (seed) => {
    const { error } = await runBadFilesSeed(seed);
    expect(error).toBeUndefined();
  },
);
