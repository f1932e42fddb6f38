/**
 * Keeps published messages in order on a replica while its primary changes between the bus and the replication stream
 * (`stream-publisher.ts`). Either connection may be the faster one, so messages on the new route wait for the end of the old:
 *
 * - Messages in the stream wait until the bus announces the change, because all earlier messages precede that announcement.
 * - Messages on the bus wait until the stream has brought the last message that the announcement names.
 *
 * If the old route is broken, the wait ends after `heldMsMax`, or at `heldBytesMax`. Messages that the stream brings after
 * that are dropped: Pub/Sub may lose a message on a broken link, but a subscriber must not get an old value after a newer one.
 */
import type { PublishBody } from "../../cluster/bus/message.ts";

const heldMsMax = 1000;
const heldBytesMax = 4 * 1024 * 1024;
/** About the memory of a held body without its items. */
const bodyBytes = 256;

interface OrderModules {
  deliver(body: PublishBody): void;
  warn(text: string): void;
  after(milliseconds: number, action: () => void): void;
}

export class PublicationOrder {
  /** The route whose messages are delivered at once. */
  private route: "bus" | "stream" = "bus";
  /** Set while the primary has returned to the bus, but the stream still lacks messages up to this serial number. */
  private endSerial: number | undefined;
  private serial = 0;
  /** The bus has overtaken the stream's messages up to this serial number. */
  private overtakenSerial = 0;
  /** Messages of the other route. */
  private held: PublishBody[] = [];
  private heldBytes = 0;

  constructor(private readonly modules: OrderModules) {}

  onStreamChosen(): void {
    this.changeTo("stream");
  }

  onBusChosen(endSerial: number): void {
    // If the link was lost since the stream was chosen, its last messages will never come.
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

  /** Other nodes publish on the bus also while our primary uses the stream. */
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
