/** Sets up TLS for nodes, boxes and tools, using certificates derived from the shared secrets. */
import { createTlsContext } from "../tls/context.ts";
import type { OpenSession, TlsContext, TlsRole, TlsSettings } from "../tls/session.ts";
import type { Secrets } from "./secret.ts";

/** Whoever trusts only the secret asks for this name, and so gets no certificate of the operator. */
export const secretServerName = "node.atoll.invalid";

interface Wishes {
  readonly secrets: Secrets;
  readonly hosts?: readonly string[];
  readonly settings?: TlsSettings;
}

export class SecretTls {
  private loaded: { readonly key: string; readonly context: TlsContext } | undefined;

  /** A change of the wishes brings a new certificate. Open connections continue. */
  constructor(private readonly wishes: () => Wishes) {}

  /** Throws if the settings are invalid. */
  load(): TlsContext {
    const { secrets, hosts = [], settings } = this.wishes();
    const key = JSON.stringify([secrets, hosts, settings]);
    if (this.loaded?.key === key) return this.loaded.context;
    // A static import would delay the start of every server.
    const { certificatesOf }: typeof import("./authority.ts") = require("./authority.ts");
    const context = createTlsContext({ ...settings, ...certificatesOf(secrets, hosts) });
    this.loaded?.context.close();
    this.loaded = { key, context };
    return context;
  }

  /** Opens sessions in which the other end must prove a secret. A caller on the client port does that by its login. */
  toPeer(side: TlsRole["side"], peerCheck: TlsRole["peerCheck"] = "yes"): OpenSession {
    const role = {
      side,
      peerCheck,
      neverResumes: true,
      serverName: secretServerName,
    } as const;
    return (events) => this.load().open(role, events);
  }
}
