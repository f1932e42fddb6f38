/** Keeps one client for each server that a tool queries repeatedly, and reconnects when a connection has closed. */
import { type Address, addressText } from "../base/net/address.ts";
import type { RespClient } from "./resp-client.ts";

export class ClientPool {
  private readonly clients = new Map<string, Promise<RespClient>>();

  constructor(private readonly connect: (address: Address) => Promise<RespClient>) {}

  /** Callers that ask at the same time share one connection. Rejects if the attempt to connect fails. */
  async clientOf({ host, port }: Address): Promise<RespClient> {
    const name = addressText(host, port);
    const known = this.clients.get(name);
    const client = await known?.catch(() => undefined);
    if (client?.isOpen) return client;
    if (this.clients.get(name) === known) this.clients.delete(name);
    const opening = this.clients.get(name) ?? this.connect({ host, port });
    this.clients.set(name, opening);
    return opening;
  }

  close(address: Address): void {
    const name = addressText(address);
    const opening = this.clients.get(name);
    opening?.then((client) => client.close()).catch(() => undefined);
    this.clients.delete(name);
  }
}
