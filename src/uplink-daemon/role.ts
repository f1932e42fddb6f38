/** Asks a server of the site whether it is a primary, a replica or a sentinel. */
import type { Address } from "../base/net/address.ts";
import { infoReplicas, infoText } from "../resp/info-fields.ts";
import { fieldsOf, type Reply } from "../resp/reply.ts";
import type { Connection } from "./connection.ts";
import { isTemporary } from "./servers.ts";

export type Role =
  | { readonly kind: "primary"; readonly replicas: readonly Address[] }
  | { readonly kind: "replica"; readonly primary: Address }
  | { readonly kind: "refused" };

/** Returns undefined if the server cannot answer at the moment. */
export async function askRole(connection: Connection): Promise<Role | undefined> {
  const reply = await connection.call(["ROLE"]);
  if (reply === undefined || isTemporary(reply)) return undefined;
  const [name, ...details] = reply.items;
  if (name?.text === "slave") return { kind: "replica", primary: addressIn(details) };
  if (name?.text === "master") {
    const replicas = details[1]?.items ?? [];
    return { kind: "primary", replicas: replicas.map(({ items }) => addressIn(items)) };
  }
  const info = await connection.call(["INFO", "replication"]);
  return info === undefined || isTemporary(info) ? undefined : roleInInfo(info.text);
}

/**
 * Returns a field of the reply to HELLO. Unlike ROLE, HELLO needs no ACL permission, but it does not give the addresses
 * of other servers.
 */
export async function askHello(
  connection: Connection,
  field: "mode" | "role",
): Promise<string | undefined> {
  const reply = await connection.call(["HELLO"]);
  return reply && fieldsOf(reply).get(field)?.text;
}

function addressIn([host, port]: readonly Reply[]): Address {
  return { host: host?.text ?? "", port: Number(port?.text) };
}

function roleInInfo(info: string): Role {
  if (infoText(info, "role") === "master") return { kind: "primary", replicas: infoReplicas(info) };
  const host = infoText(info, "master_host");
  if (host === undefined) return { kind: "refused" };
  return { kind: "replica", primary: { host, port: Number(infoText(info, "master_port")) } };
}
