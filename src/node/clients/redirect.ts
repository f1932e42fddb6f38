import type { Configuration } from "../../config/configuration.ts";

/** Returns the error, without `-`, that sends a client with CLIENT CAPA redirect to the primary of this replica. */
export function primaryRedirect(configuration: Configuration): string {
  const primary = configuration.get("replicaof");
  return `REDIRECT ${primary?.host}:${primary?.port}`;
}
