/** The environment variables of the client, which Redis and Valkey give different names. */

/** Returns the value of `REDISCLI_<name>` or `VALKEYCLI_<name>`. If both are set, the program's own name decides. */
export function clientVariable(
  name: "AUTH" | "CLUSTER_YES" | "HISTFILE" | "RCFILE",
): string | undefined {
  const [redis, valkey] = [process.env[`REDISCLI_${name}`], process.env[`VALKEYCLI_${name}`]];
  const isValkey = [process.argv0, process.argv[2]].some((word) => word?.endsWith("valkey-cli"));
  return isValkey ? (valkey ?? redis) : (redis ?? valkey);
}
