/** How a node reaches an owner. `Owners` finds that out, and its routes and tunnels use it. */
import type { PrimarySocket } from "../../node/replication/primary-stream.ts";
import type { LinkSocket, SocketEvents } from "../../resp/link.ts";

export type OwnerSocket = LinkSocket &
  Pick<PrimarySocket, "send" | "pauseReading" | "resumeReading">;

/** An owner is in this process, or behind a socket. */
export type Whereabouts =
  | { readonly kind: "local" }
  | { readonly kind: "remote"; readonly address: string; dial(events: SocketEvents): OwnerSocket };
