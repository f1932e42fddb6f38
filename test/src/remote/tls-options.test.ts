import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TlsOptions } from "../../../src/remote/tls-options.ts";
import { createIdentity } from "../../../src/tls/certificates.ts";
import { freePort } from "../../support/run/ports.ts";
import { runProgram } from "../../support/run/programs.ts";
import { atollCommand, startServer } from "../../support/servers/server.ts";

const extract = (line: string) => TlsOptions.extract(line.split(" "));

test("other words stay in order, and so does an option without its value", () => {
  const { tls, rest } = extract("-p 1 --tls --sni host --insecure ping --cacert");
  expect([tls.isOn, rest]).toEqual([true, ["-p", "1", "ping", "--cacert"]]);
});

test("without --tls no file is read", () => {
  expect(extract("--cacert missing.crt").tls.load()).toBeUndefined();
});

test.each(["--cert", "--key"])("%s alone is refused", (option) => {
  expect(() => extract(`--tls ${option} file`).tls.load()).toThrow(
    "--cert and --key must be given together",
  );
});

test("with the system's authorities, the certificate must be for the host", async () => {
  const directory = mkdtempSync(join(tmpdir(), "atoll-names-"));
  const file = (name: string, text: string) => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const issuer = createIdentity({ name: "public authority", usage: "authority" });
  const hosts = ["localhost", "other.example"];
  const { cert, key } = createIdentity({ issuer, name: "other", usage: ["server"], hosts });
  const authority = file("ca.crt", issuer.cert);
  const port = String(freePort());
  const server = await startServer({
    args: [
      ...["--tls-port", port, "--tls-auth-clients", "no"],
      ...["--tls-cert-file", file("node.crt", cert), "--tls-key-file", file("node.key", key)],
    ],
  });
  const ping = async (...words: string[]) => {
    const command = [...atollCommand(), "cli", "-p", port, "--tls", ...words, "ping"];
    const { output, errors } = await runProgram(["env", `SSL_CERT_FILE=${authority}`, ...command]);
    return output + errors;
  };
  try {
    expect(await ping("-h", "127.0.0.1")).toContain("certificate is not for 127.0.0.1");
    for (const words of [
      ["-h", "localhost", "-4"],
      ["--sni", "other.example"],
      ["--peer-name", "other.example"],
      ["--cacert", authority],
      ["--insecure"],
    ])
      expect(await ping(...words), words.join(" ")).toBe("PONG\n");
  } finally {
    await server.stop();
    rmSync(directory, { recursive: true });
  }
});
