/**
 * `atoll secret`: prints a new site secret, or the client password or CA certificate that is derived from an existing
 * secret.
 */

import { createPrivateKey } from "node:crypto";
import { fchmodSync, fstatSync, writeSync } from "node:fs";
import { p256 } from "@noble/curves/nist.js";
import { attempt, messageOf } from "../base/attempt.ts";
import { type CommandTable, text } from "../base/tools/option-rows.ts";
import { authorityOf } from "../secret/authority.ts";
import { clientsPassword } from "../secret/derived.ts";
import { newSecretText, type Secret } from "../secret/secret.ts";
import { readSecrets } from "../secret/secret-file.ts";
import { readArguments } from "./shared/option-table.ts";
import { reportError } from "./shared/report-error.ts";

export const secretTable = {
  name: "secret",
  usage: ["> FILE", "--password FILE", "--ca FILE > ca.crt"],
  about: `Prints a new secret for 'atoll up --secret-file' or cluster-bus-secret-file. If the output is a file,
only its owner can read it afterwards. Copy the file to each machine.`,
  options: {
    password: text(
      "FILE",
      "print the clients' password, which is derived from the last secret in FILE",
    ),
    ca: text(
      "FILE",
      "print the CA certificate that TLS clients must trust, for each secret in FILE, the last one first",
    ),
  },
  notes: `To change the secret, add a new one as a second line on each machine. Give the clients the new
password and authority. Then remove the first line on each machine. Nothing needs a restart.`,
} satisfies CommandTable;

/** Returns the exit code. */
export function secret(argv: readonly string[]): number {
  const command = readArguments(secretTable, argv);
  if (typeof command === "number") return command;
  const { password, ca } = command.values;
  const file = password ?? ca;
  if (file === undefined) return printPrivately(newSecretText());
  if (password !== undefined && ca !== undefined)
    return reportError("secret", "give --password or --ca, not both");
  const read = readSecrets(file);
  if ("problem" in read) return reportError("secret", read.problem);
  // Some tools, such as keytool, import only the first. The newest is the one that lasts.
  if (ca !== undefined) return print(read.secrets.toReversed().map(authorityText).join("\n"));
  return printPrivately(clientsPassword(read.secrets.at(-1) as Secret));
}

/** It is the same each time, so that tools such as Ansible see no change. The runtime's own signatures are random. */
function authorityText(secret: Secret): string {
  const signAlike = (body: Uint8Array, key: string): Uint8Array => {
    const { d = "" } = createPrivateKey(key).export({ format: "jwk" });
    return p256.sign(body, Buffer.from(d, "base64url"), { format: "der" });
  };
  return authorityOf(secret, { signAlike }).cert.trim();
}

function printPrivately(line: string): number {
  const output = attempt(() => fstatSync(1));
  // A file with contents has the permissions that somebody chose for it, such as for the group of a service.
  const isNew = output?.isFile() === true && output.size === 0;
  if (isNew) attempt(() => fchmodSync(1, output.mode & 0o700));
  if (output?.isFile() && (fstatSync(1).mode & 0o004) !== 0)
    reportError("secret", "warning: all users can read the output file. Use 'chmod o-r' on it.");
  return print(line);
}

function print(line: string): number {
  try {
    writeSync(1, `${line}\n`);
    return 0;
  } catch (error) {
    return reportError("secret", `cannot write the output: ${messageOf(error)}`);
  }
}
