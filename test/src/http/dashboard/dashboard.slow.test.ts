/** The dashboard's server in a real process. */
import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startDashboard } from "../../../support/dashboard/dashboard.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-dashboard-"));
afterAll(() => rmSync(directory, { recursive: true }));

test("its code is loaded only when it is on and visited, and the log says where it is", async () => {
  const preload = join(directory, "modules.ts");
  const names = `Object.keys(require.cache).filter((it) => /http.dashboard|msgpack/.test(it))`;
  writeFileSync(
    preload,
    `process.on("SIGWINCH", () => console.log("modules:" + ${names}.length));`,
  );
  const args = ["--http-dashboard", "no"];
  const { server, httpPort, client, address } = await startDashboard({ preload, args });
  try {
    expect((await fetch(client.origin)).status).toBe(404);
    server.process.kill("SIGWINCH");
    await server.untilLogged("modules:0\n");
    expect(server.log).not.toContain("dashboard");
    const admin = await server.connect();
    await admin.must("CONFIG", "SET", "http-dashboard", "yes");
    await server.untilLogged(`The dashboard is at http://127.0.0.1:${httpPort}/\n`);
    expect(await client.run(address, `SET a ${"x".repeat(100_000)}`)).toBe("+OK\r\n");
    server.process.kill("SIGWINCH");
    await server.untilLogged(/modules:[1-9]/);
    await admin.must("CONFIG", "SET", "http-port", 0);
    await server.untilLogged("http-dashboard has no effect without http-port.");
    await admin.must("CONFIG", "SET", "http-sites-metrics", "yes");
    await server.untilLogged("http-sites-metrics has no effect without http-port.");
  } finally {
    await server.stop();
  }
});
