import { Client, type ClientLink, ClientState, isBlocked } from "../clients/client.ts";
import { Observers } from "../observers.ts";
import type { Execution } from "./execution.ts";
import type { ExecutionParts } from "./parts.ts";

/** Sets up each new client, and cleans up after a closed one, in all components that keep state about it. */
export class Lifecycle {
  readonly opened = new Observers<Client>();
  readonly closed = new Observers<Client>();
  /** A replica's connection has sent all pending bytes. */
  readonly replicaDrained = new Observers<Client>();

  constructor(
    private readonly node: ExecutionParts,
    private readonly execution: Execution,
  ) {}

  /** Creates a client for `link`. Returns undefined when the engine has no memory for it. */
  open(link: ClientLink): Client | undefined {
    const { clients, engine, clock, access } = this.node;
    const id = clients.nextId();
    const handle = engine.newClient(id);
    if (handle === 0) return undefined;
    const client = new Client(id, handle, link, clock.monotonicMs());
    access.logOut(client);
    clients.add(client);
    this.opened.notify(client);
    return client;
  }

  /** Removes a client whose connection is closed. Does nothing when called again. */
  close(client: Client): void {
    if (client.closed) return;
    const { clients, pauses, publisher, monitors, tracking, limits } = this.node;
    clients.setState(client, ClientState.Closed);
    clients.remove(client);
    clients.memory.add(-client.held.bytes);
    client.held.clear();
    clients.blocked.remove(client);
    pauses.forget(client);
    publisher.forget(client);
    monitors.remove(client);
    tracking.onClientClosed(client);
    limits.count(client);
    clients.call.freeClient(client);
    client.onClosed?.();
    this.closed.notify(client);
  }

  /**
   * Called when the peer has stopped sending, while some of its input is still unread. Drops the client if it waits for
   * a key or for the end of a pause, as if all its input had been read. Otherwise pending replies are still sent.
   */
  onPeerDone(client: Client): void {
    if (isBlocked(client)) {
      this.node.clients.drop(client);
    }
  }

  /** Called when the transport has sent all pending bytes. */
  onDrained(client: Client): void {
    this.execution.onDrained(client);
    if (client.kind === "replica") this.replicaDrained.notify(client);
  }
}
