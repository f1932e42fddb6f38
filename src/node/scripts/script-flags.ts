import { ScriptFlag } from "../../../assembly/abi.ts";
import { latin1Part } from "../../base/bytes/bytes.ts";
import { splitArguments } from "../../config/quoting.ts";

/** The flags that a script may declare in its shebang line, by name. */
export const scriptFlags: Readonly<Record<string, ScriptFlag>> = {
  "no-writes": ScriptFlag.NoWrites,
  "allow-oom": ScriptFlag.AllowOom,
  "allow-stale": ScriptFlag.AllowStale,
  "no-cluster": ScriptFlag.NoCluster,
  "allow-cross-slot-keys": ScriptFlag.AllowCrossSlot,
};

export function scriptFlagNamed(name: string): ScriptFlag | undefined {
  return Object.hasOwn(scriptFlags, name) ? scriptFlags[name] : undefined;
}

export interface Shebang {
  /** Sum of `ScriptFlag` bits. */
  readonly flags: number;
  /** Length of the first line, without its end. */
  readonly length: number;
}

/** Reads the line `#!lua flags=...`. Returns an error text if it is wrong. A script without it declares nothing. */
export function readShebang(body: Uint8Array): Shebang | string {
  if (body[0] !== 0x23 || body[1] !== 0x21) return { flags: 0, length: 0 };
  const length = body.indexOf(0x0a);
  if (length < 0) return "Invalid script shebang";
  const parts = splitArguments(latin1Part(body, 0, length));
  if (parts === undefined || parts.length === 0) return "Invalid engine in script shebang";
  const [engine, ...options] = parts;
  if (engine !== "#!lua") return `Unexpected engine in script shebang: ${engine}`;
  let flags: number = ScriptFlag.Declared;
  for (const option of options) {
    if (!option.startsWith("flags=")) return `Unknown lua shebang option: ${option}`;
    for (const name of option
      .slice(6)
      .split(",")
      .filter((each) => each !== "" || option.length > 6)) {
      // Upstash's libraries set it. It allows locks on keys there, and has no meaning with one thread.
      if (name === "allow-key-locking") continue;
      const flag = scriptFlagNamed(name);
      if (flag === undefined) return `Unexpected flag in script shebang: ${name}`;
      flags |= flag;
    }
  }
  return { flags, length };
}
