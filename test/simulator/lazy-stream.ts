/** The socket of a simulated replica, as `src/io/epoll/lazy-input.ts` reads it. The real core decides when it is lazy. */
import { LAZY_BYTES_MAX, WAKE_SIGNAL } from "../../src/replication/lazy-rules.ts";

export class LazyStream {
  /** How much has reached the machine, and waits for the next turn. */
  bytes = 0;
  private packets: Uint8Array[] = [];

  constructor(private readonly execute: (packet: Uint8Array) => void) {}

  receive(packet: Uint8Array, isLazy: boolean): void {
    if (packet === WAKE_SIGNAL) {
      this.catchUp();
      return;
    }
    this.packets.push(packet);
    this.bytes += packet.length;
    if (!isLazy || this.bytes >= LAZY_BYTES_MAX) this.catchUp();
  }

  catchUp(): void {
    for (let packet = this.packets.shift(); packet !== undefined; packet = this.packets.shift()) {
      this.bytes -= packet.length;
      this.execute(packet);
    }
  }

  clear(): void {
    this.packets = [];
    this.bytes = 0;
  }
}
