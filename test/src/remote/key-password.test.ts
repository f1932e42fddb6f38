/** How the tools ask for the password of a private key. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createPrivateKey } from "node:crypto";
import { writeFileSync } from "node:fs";
import { useExecutable } from "../../support/cluster/cluster.ts";
import { freePort } from "../../support/run/ports.ts";
import { atollCommand, startServer, type TestServer, until } from "../../support/servers/server.ts";
import { TestAuthority } from "../../support/servers/tls.ts";

beforeAll(useExecutable, 120_000);

describe("a key with a password", () => {
  const authority = new TestAuthority();
  let server: TestServer;
  const command = (tool: string, ...args: string[]): string[] => [
    ...[...atollCommand(), tool, ...authority.toolArguments, "-p", String(server.port), ...args],
  ];

  beforeAll(async () => {
    const protection = { cipher: "aes-128-cbc", passphrase: "sésame" };
    const key = createPrivateKey(authority.client.key).export({
      type: "pkcs8",
      format: "pem",
      ...protection,
    });
    writeFileSync(authority.path("client.key"), key);
    const port = freePort();
    const address = { host: "127.0.0.1", port, tls: authority.clientOptions };
    server = await startServer({ port, address, args: authority.serverArguments });
  });
  afterAll(async () => {
    await server.stop();
    authority.remove();
  });

  test("is asked for on a terminal, and not shown", async () => {
    let screen = "";
    const child = Bun.spawn(command("cli", "ping"), {
      terminal: {
        data: (_, bytes) => {
          screen += Buffer.from(bytes).toString();
        },
      },
    });
    await until(
      () => screen.includes("pass phrase"),
      20_000,
      () => screen,
    );
    child.terminal?.write("sésamé\x7fe\r");
    await until(
      () => screen.includes("PONG"),
      20_000,
      () => screen,
    );
    expect(screen).not.toContain("sam");
    expect(await child.exited, screen).toBe(0);
  });

  test("is the first line of the input if there is no terminal", async () => {
    const run = async (input: string, words: string[]): Promise<string> => {
      const child = Bun.spawn(words, { stdin: Buffer.from(input), stderr: "pipe", detached: true });
      return `${await child.stdout.text()}${await child.stderr.text()}${await child.exited}`;
    };
    expect(await run("sésame\necho rest\n", command("cli"))).toBe("rest\n0");
    expect(await run("sésame\n", command("ping"))).toBe("PONG\n0");
    expect(await run("wrong\n", command("cli", "ping"))).toMatch(/client\.key.*\n1$/);
  });
});
