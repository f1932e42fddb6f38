/** The options of `atoll cluster` and of Redis 4's `redis-trib.rb`: `--replicas` stands for `--cluster-replicas`. */

import { TlsOptions } from "../../remote/tls-options.ts";
import { clusterOptions } from "../client/cluster-options.ts";
import { optionsWithValue } from "../client/option-table.ts";

/** Returns the arguments of `redis-cli` for those after `atoll cluster`. */
export function clusterArguments(words: readonly string[]): string[] {
  const [name = "help", ...others] = words;
  // The words after `call` and its address are for the nodes. `-h` is also the option for a host.
  const own = name === "call" && others.length > 1 ? [] : words;
  const asksForHelp = own.some(
    (word, at) =>
      (word === "--help" || (word === "-h" && at === own.length - 1)) &&
      !["--user", "--pass", "--password", "-a"].includes(own[at - 1] ?? ""),
  );
  if (name === "help" || asksForHelp) {
    return ["--cluster", "help"];
  }
  const args = ["--cluster", name];
  const weights: string[] = [];
  for (let at = 0; at < others.length; at++) {
    const word = others[at]!;
    // What follows the address is a command for the nodes.
    if (name === "call" && !word.startsWith("-")) return [...args, ...others.slice(at)];
    const given = word.startsWith("--") ? word.slice(2) : "";
    const option = clusterOptions.get(given);
    const tlsWords = new TlsOptions().take(others, at, "utf8");
    if (tlsWords > 0) {
      // They must not stand between `call` and its address.
      args.unshift(...others.slice(at, at + tlsWords));
      at += tlsWords - 1;
    } else if (name === "call" && Object.hasOwn(optionsWithValue, word) && at + 1 < others.length) {
      // The value is not the address.
      args.unshift(word, others[++at]!);
    } else if (word === "--user" && at + 1 < others.length) {
      // The name may look like an option.
      args.push(word, others[++at]!);
    } else if (option?.name === "weight") {
      while (others[at + 1]?.includes("=")) weights.push(others[++at]!);
    } else if (option !== undefined) {
      args.push(`--cluster-${option.name}`);
      if (option.hasValue && at + 1 < others.length) args.push(others[++at]!);
    } else {
      args.push(word);
    }
  }
  return weights.length === 0 ? args : [...args, "--cluster-weight", ...weights];
}
