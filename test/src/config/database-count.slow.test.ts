import { expect, test } from "bun:test";
import { Configuration } from "../../../src/config/configuration.ts";
import { databaseProblems } from "../../../src/config/database-count.ts";
import { loadConfiguration } from "../../../src/config/load.ts";
import { configEnvironment } from "../../../src/io/files/disk.ts";
import { startServer } from "../../support/servers/server.ts";

test.each([["--databases 2000000000"], ["--cluster-enabled yes --cluster-databases 2000000000"]])(
  "a server does not start with %s",
  async (options) => {
    const start = startServer({ args: options.split(" ") }).then((server) => server.stop());
    await expect(start).rejects.toThrow("2000000000 databases would take too much memory");
  },
);

test("a server starts with as many databases as its memory holds, as release 0.5.0 did", async () => {
  const server = await startServer({ args: ["--databases", "1500000"] });
  try {
    const client = await server.connect();
    expect(await client.must("SELECT", "1499999")).toBe("OK");
  } finally {
    await server.stop();
  }
});

test("a small machine refuses a number of databases that would fill it", () => {
  const environment = configEnvironment(() => true);
  const configuration = new Configuration({ directory: "/", isSentinel: false }, { environment });
  loadConfiguration(configuration, { options: "databases 100000000" });
  expect(databaseProblems(configuration, 512 * 2 ** 20)).toHaveLength(1);
  expect(databaseProblems(configuration, 2 ** 30)).toEqual([]);
});
