/** A kernel without IPv6, or a sandbox that forbids it: no such socket can be created. */

import { expect } from "bun:test";
import { RespClient } from "../../../support/clients/resp-client.ts";
import { type ErrorName, FaultySystem } from "../../../support/faults/faults.ts";
import { testWithCompiler as test } from "../../../support/faults/other-kernel.ts";
import { freePort } from "../../../support/run/ports.ts";
import { atollCommand } from "../../../support/servers/server.ts";

const unsupported = "Address family not supported by protocol";

test("the client port, the bus and the HTTP port open on the other addresses", async () => {
  await using system = new FaultySystem();
  system.fail("ipv6", "EAFNOSUPPORT");
  const httpPort = freePort();
  const args = ["--http-port", String(httpPort), "--http-bind", "127.0.0.1 ::1"];
  const { server, client } = await system.start(args, { cluster: true });
  await server.untilLogged(`::*:${server.port}: bind: ${unsupported}`);
  expect((await fetch(`http://127.0.0.1:${httpPort}/healthz`)).status).toBe(200);
  (await RespClient.connect({ port: server.port + 10_000 })).close();

  const bind = async (error: ErrorName, addresses: string): Promise<string> => {
    system.fail("ipv6", error);
    return String(await client.call("CONFIG", "SET", "bind", addresses));
  };
  const others = ["ENOPROTOOPT", "EPROTONOSUPPORT", "ESOCKTNOSUPPORT", "EPFNOSUPPORT"] as const;
  for (const [index, error] of others.entries()) {
    expect(await bind(error, `127.0.0.${index + 1} ::1`)).toBe("OK");
  }
  expect(await bind("EADDRNOTAVAIL", "127.0.0.1 -::1")).toBe("OK");
  expect(await bind("ENOBUFS", "127.0.0.2 -::1")).toContain("Failed to bind");
});

test("with only such addresses, the server and `atoll up` name the cause", async () => {
  await using system = new FaultySystem();
  system.fail("ipv6", "EAFNOSUPPORT");
  await expect(system.start(["--bind", "::1"])).rejects.toThrow(unsupported);
  const words = ["up", "--host", "::1", "--port", String(freePort()), "--dir", system.directory];
  const up = Bun.spawnSync([...atollCommand(), ...words], {
    env: { ...process.env, ...system.env },
  });
  expect([up.exitCode, String(up.stderr)]).toEqual([1, expect.stringContaining(unsupported)]);
});
