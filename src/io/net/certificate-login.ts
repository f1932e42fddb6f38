/** `tls-auth-clients-user`: logs a client in as the user that its certificate names. */
import { Region } from "../../../assembly/abi.ts";
import type { Client } from "../../node/clients/client.ts";
import type { Node } from "../../node/node.ts";
import { certificateNames } from "../../tls/peer-names.ts";

/** Call it when the handshake has ended. Without an enabled user of that name, the client stays as it is. */
export function logInByCertificate(
  { configuration, access, clients }: Node,
  client: Client,
  certificate: () => Uint8Array | undefined,
): void {
  const field = configuration.get("tls-auth-clients-user");
  if (field === "off") return;
  const names = certificateNames(certificate(), field);
  const [first] = names;
  if (first === undefined || names.some((name) => access.logInWithoutPassword(client, name)))
    return;
  access.addToLog({
    reason: "tls-cert",
    context: "toplevel",
    object: "",
    username: first.slice(0, Region.DeniedName),
    clientInfo: clients.describe(client),
  });
}
