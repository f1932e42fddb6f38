/** Which ports the nodes get for the dashboard. */
import { expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Layout, placesOf, readLayout, writeLayout } from "../../../src/cli/up/layout.ts";
import { parseUpArguments } from "../../../src/cli/up/options.ts";
import { firstDashboardPort, UpDashboard } from "../../../src/supervisor/dashboard.ts";
import { addedPortsProblem } from "../../../src/supervisor/port-ranges.ts";

const usual: Layout = { nodes: 3, replicas: 0, port: 7000, host: "127.0.0.1", formed: true };

test.each([
  [{}, 28000],
  [{ port: 6379 }, 27379],
  [{ plainPort: 28002 }, 29000],
  [{ port: 50000 }, 29000],
  [{ dashboardPort: 8080 }, 8080],
  [{ dashboardPort: 0 }, undefined],
  [{ tls: true }, undefined],
  [{ tls: true, dashboardPort: 8080 }, 8080],
] as const)("with %j the first port is %p", (change, port) => {
  expect(firstDashboardPort({ ...usual, ...change })).toBe(port);
});

test("the default fits beside any ports of the largest cluster", () => {
  for (let port = 1; port < 55_400; port += 97) {
    const layout = { ...usual, nodes: 100, port, plainPort: (port + 21_050) % 65_000 || 1 };
    const dashboardPort = firstDashboardPort(layout);
    expect(dashboardPort).toBeGreaterThan(1023);
    expect(addedPortsProblem({ ...layout, dashboardPort })).toBeUndefined();
  }
});

test.each([
  [7002, "their ports are 7000 to 7002; choose another --dashboard-port"],
  [16998, "their bus ports are 17000 to 17002"],
  [6380, "their plain ports are 6379 to 6381"],
  [65534, "the highest possible port is 65535"],
])("the port %d is refused", (dashboardPort, reason) => {
  expect(addedPortsProblem({ ...usual, plainPort: 6379, dashboardPort })).toContain(reason);
});

test.each([
  [[], "28000 28001 28002"],
  [["--http-bind", "0.0.0.0", "--http-rest", "yes"], "28000 28001 28002"],
  [["--http-port", "28001"], "28000 0 28002"],
  [["--http-dashboard", "no"], "0 0 0"],
])("with the server options %j the nodes get %s", (words, ports) => {
  const places = placesOf("/nowhere", usual);
  const dashboard = new UpDashboard(usual, places, words);
  const given = places.flatMap((place) => Object.values(dashboard.environmentOf(place)));
  expect(given.join(" ")).toBe(ports);
});

test("a directory remembers the option, and without it has the files of earlier releases", () => {
  const directory = mkdtempSync(join(tmpdir(), "atoll-up-"));
  const portWith = (...words: string[]) => {
    const parsed = parseUpArguments(["--dir", directory, ...words]);
    const found = parsed.kind === "options" ? readLayout(parsed.options) : undefined;
    return found?.ok ? firstDashboardPort(found.layout) : found?.reason;
  };
  try {
    writeLayout(directory, usual, 5000);
    for (const name of ["atoll-up.json", "7000/redis.conf"])
      expect(readFileSync(join(directory, name), "utf8")).not.toMatch(/dashboard|http-/);
    expect(portWith()).toBe(28000);
    writeLayout(directory, { ...usual, dashboardPort: 8080 }, 5000);
    expect([portWith(), portWith("--dashboard-port", "0")]).toEqual([8080, undefined]);
    expect(portWith("--plain-port", "8081")).toContain("choose another --dashboard-port");
  } finally {
    rmSync(directory, { recursive: true });
  }
});
