import { CommandFlag } from "../../../assembly/command-ids.ts";
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { containsSecret } from "../../base/text/secret-text.ts";
import type { CommandRow } from "../../commands/row.ts";
import { findDirective } from "../../config/directives.ts";

const hidden = latin1("(redacted)");

/** Returns the arguments for the slow log, with secrets hidden; undefined for commands that it must not show. */
export function redactedArguments(
  row: CommandRow,
  argv: readonly Uint8Array[],
): readonly Uint8Array[] | undefined {
  return (row.flags & CommandFlag.SkipSlowlog) !== 0 ? undefined : withoutSecrets(row, argv);
}

/** Returns the arguments of a command with secrets hidden (redactClientCommandArgument in Redis). */
export function withoutSecrets(
  row: CommandRow,
  argv: readonly Uint8Array[],
): readonly Uint8Array[] {
  switch (row.fullName) {
    case "auth":
      return [argv[0] as Uint8Array, ...argv.slice(1).map(() => hidden)];
    case "acl|resttoken":
    case "acl|setuser":
      return argv.map((argument, at) => (at < 2 ? argument : hidden));
    case "hello":
      return redactHello(argv);
    case "migrate":
      return redactMigrate(argv);
    case "config|set":
      return redactConfigSet(argv);
    case "sentinel|set":
    case "sentinel|config":
      return argv.map((argument, at) =>
        at > 0 && /^(auth|sentinel)-pass$/i.test(latin1Text(argv[at - 1] as Uint8Array))
          ? hidden
          : argument,
      );
    default:
      return argv;
  }
}

function redactHello(argv: readonly Uint8Array[]): Uint8Array[] {
  const shown = [...argv];
  for (let at = 2; at + 2 < shown.length; at++) {
    const word = latin1Text(shown[at] as Uint8Array).toLowerCase();
    if (word === "setname") at++;
    if (word !== "auth") continue;
    shown[at + 1] = hidden;
    shown[at + 2] = hidden;
    at += 2;
  }
  return shown;
}

function redactMigrate(argv: readonly Uint8Array[]): Uint8Array[] {
  const shown = [...argv];
  for (let at = 6; at < shown.length; at++) {
    const word = latin1Text(shown[at] as Uint8Array).toLowerCase();
    if (word === "keys") break;
    const secrets = word === "auth" ? 1 : word === "auth2" ? 2 : 0;
    for (let left = secrets; left > 0 && at + 1 < shown.length; left--) shown[++at] = hidden;
  }
  return shown;
}

function redactConfigSet(argv: readonly Uint8Array[]): Uint8Array[] {
  const shown = [...argv];
  for (let at = 2; at + 1 < shown.length; at += 2) {
    const entry = findDirective(latin1Text(shown[at] as Uint8Array));
    const isSensitive = entry?.directive.flags.sensitive === true;
    if (isSensitive || containsSecret(latin1Text(shown[at + 1] as Uint8Array)))
      shown[at + 1] = hidden;
  }
  return shown;
}
