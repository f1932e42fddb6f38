/**
 * Recognizes commands that contain a password or another secret, so that `atoll cli` and the dashboard's console keep
 * them out of their history.
 */
import { containsSecret } from "../base/text/secret-text.ts";

const secretSettings = /^(?:(?:master|primary)(?:auth|user)|requirepass|tls-.*-pass|http-.*token)$/;

/** Returns true for commands that contain a password or the secret of a cluster. They must not be in the history. */
export function hasSecret(args: readonly string[]): boolean {
  if (args.some(containsSecret)) return true;
  const words = args.map((arg) => arg.toLowerCase());
  const [name, first = ""] = words;
  switch (name) {
    case "auth":
      return true;
    case "acl":
      return first === "setuser" || first === "resttoken";
    case "sentinel":
      return words.includes("auth-pass") || words.includes("sentinel-pass");
    case "config":
      return first === "set" && words.slice(2).some((word) => secretSettings.test(word));
    case "hello":
      return words.indexOf("auth", 2) >= 0 && words.length > 4;
    case "migrate": {
      const options = words.slice(6);
      const end = options.indexOf("keys");
      const beforeKeys = end < 0 ? options : options.slice(0, end);
      return beforeKeys.includes("auth") || beforeKeys.includes("auth2");
    }
    default:
      return false;
  }
}
