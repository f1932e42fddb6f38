import { expect, test } from "bun:test";
import { startServer } from "../../support/servers/server.ts";

test.each([["--databases 2000000000"], ["--cluster-enabled yes --cluster-databases 2000000000"]])(
  "a server does not start with %s",
  async (options) => {
    const start = startServer({ args: options.split(" ") }).then((server) => server.stop());
    await expect(start).rejects.toThrow("2000000000 databases would take too much memory");
  },
);
