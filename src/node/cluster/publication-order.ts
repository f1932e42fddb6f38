/**
 * Keeps published messages in order on a replica while its primary switches between sending them on the bus and in the
 * replication stream (`stream-publisher.ts`). Either connection may be faster, so messages on the new route wait until
 * the old route is drained:
 *
 * - Messages in the stream wait until the bus announces the switch, because all earlier messages precede that
 *   announcement.
 * - Messages on the bus wait until the stream has delivered its last message, whose serial number is in the
 *   announcement.
 *
 * If the old route is broken, the wait ends after `heldMsMax`, or at `heldBytesMax`. Messages that arrive in the stream
 * after that are dropped: Pub/Sub may lose a message on a broken link, but a subscriber must not get an old value after
 * a newer one.
 */
import type { PublishBody } from "../../cluster/bus/message.ts";

const heldMsMax = 1000;
const heldBytesMax = 4 * 1024 * 1024;
/** Estimated memory overhead of one held `PublishBody` in bytes, not counting the messages in it. */
const bodyBytes = 256;

interface OrderModules {
  deliver(body: PublishBody): void;
  warn(text: string): void;
  after(milliseconds: number, action: () => void): void;
}

export class PublicationOrder {
  /** The route whose messages are delivered at once. */
  private route: "bus" | "stream" = "bus";
  /**
   * Set while the primary has switched back to the bus, but the replication stream has yet to deliver the messages up
   * to this serial number.
   */
  private endSerial: number | undefined;
  private serial = 0;
  /**
   * Messages in the replication stream up to this serial number are dropped, because newer ones from the bus have
   * already been delivered.
   */
  private overtakenSerial = 0;
  /** Messages that have arrived on the new route, and wait until the old route is drained. */
  private held: PublishBody[] = [];
  private heldBytes = 0;

  constructor(private readonly modules: OrderModules) {}

  onStreamChosen(): void {
    this.changeTo("stream");
  }

  onBusChosen(endSerial: number): void {
    // If the route is already "bus", the replication link was lost after the switch to the stream. Its last messages
    // will never arrive, so do not wait for them.
    if (this.route === "bus" || this.serial >= endSerial) this.changeTo("bus");
    else this.endSerial = endSerial;
  }

  /** Called after each message in the stream, also if it was not passed to `fromStream` for lack of subscribers. */
  onSerial(serial: number): void {
    this.serial = serial;
    if (this.endSerial !== undefined && serial >= this.endSerial) this.changeTo("bus");
  }

  onStreamLost(): void {
    this.serial = 0;
    this.changeTo("bus");
    this.overtakenSerial = 0;
  }

  fromStream(body: PublishBody, serial: number): void {
    if (serial <= this.overtakenSerial) return;
    if (this.route === "stream") this.modules.deliver(body);
    else this.hold(body, "stream");
  }

  /**
   * Handles messages from the bus. They are held only during a switch back to the bus, because other nodes may publish
   * there even while our primary uses the stream.
   */
  fromBus(body: PublishBody): void {
    if (this.endSerial === undefined) this.modules.deliver(body);
    else this.hold({ ...body, items: new Uint8Array(body.items) }, "bus");
  }

  private hold(body: PublishBody, route: "bus" | "stream"): void {
    const { held } = this;
    if (held.length === 0) {
      this.modules.after(heldMsMax, () => {
        if (this.held === held) this.changeTo(route);
      });
    }
    held.push(body);
    this.heldBytes += bodyBytes + body.items.length;
    if (this.heldBytes > heldBytesMax) this.changeTo(route);
  }

  private changeTo(route: "bus" | "stream"): void {
    const { held } = this;
    if (held.length > 0 && this.endSerial !== undefined && this.serial < this.endSerial) {
      this.overtakenSerial = this.endSerial;
      this.modules.warn(
        "The replication link has stalled or ended, so subscribers of this node may miss some published messages.",
      );
    }
    this.route = route;
    this.endSerial = undefined;
    this.held = [];
    this.heldBytes = 0;
    for (const body of held) this.modules.deliver(body);
  }
}
