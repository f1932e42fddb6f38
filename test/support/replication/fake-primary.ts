/** A primary that sends any stream that a test needs, as fast as its replica reads. */
import { createServer, type Server, type Socket } from "node:net";

/** Returns an RDB file with these records. Its checksum of zeros means that there is none. */
export function imageOf(records: string): Buffer {
  return Buffer.from(`REDIS0010${records}\xff${"\0".repeat(8)}`, "latin1");
}

/** Returns the record of a string. Key and value have less than 16 KiB. */
export function stringRecord(key: string, value: string): string {
  const encode = (text: string): string =>
    String.fromCharCode(0x40 | (text.length >> 8), text.length & 0xff) + text;
  return `\0${encode(key)}${encode(value)}`;
}

export class FakePrimary {
  readonly replid = "0123456789".repeat(4);
  /** The arguments of each PSYNC. */
  readonly requests: string[] = [];
  /** The offset of the last REPLCONF ACK. */
  acknowledged = -1;
  /** Reply to PSYNC with +CONTINUE from now on. */
  resumes = false;
  /** After so many, a PSYNC gets no reply. */
  answersMax = Number.POSITIVE_INFINITY;
  /** The RDB file for a full synchronization. */
  image: Buffer = imageOf("");
  /** How much of it is sent. */
  imageSent = Number.POSITIVE_INFINITY;
  /** Bytes that are sent directly after the RDB file. */
  behindImage = "";
  private socket: Socket | undefined;
  private readonly server: Server;

  private constructor(server: Server) {
    this.server = server;
  }

  static async start(): Promise<FakePrimary> {
    const server = createServer();
    const primary = new FakePrimary(server);
    server.on("connection", (socket) => primary.onConnection(socket));
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    return primary;
  }

  get port(): number {
    return (this.server.address() as { port: number }).port;
  }

  send(stream: string): void {
    this.socket?.write(stream);
  }

  /** Sends a part of the stream, then closes the connection. */
  sendLast(stream: string): void {
    this.socket?.end(stream);
  }

  stop(): void {
    this.socket?.destroy();
    this.server.close();
  }

  private onConnection(socket: Socket): void {
    this.socket = socket;
    socket.on("error", () => undefined);
    socket.on("data", (bytes) => this.onRequests(bytes.toString("latin1")));
  }

  /**
   * Handles commands of the replica. Everything that it sends at once arrives at once. Empty lines only keep the
   * connection alive.
   */
  private onRequests(text: string): void {
    for (const command of text
      .trimStart()
      .split(/^\*\d+\r\n/m)
      .slice(1)) {
      const [name = "", ...words] = command.split("\r\n").filter((_, at) => at % 2 === 1);
      this.onRequest(name.toUpperCase(), words);
    }
  }

  private onRequest(name: string, [first = "", second = ""]: readonly string[]): void {
    if (name === "PING") this.send("+PONG\r\n");
    else if (name === "PSYNC") this.onPsync(first, second);
    else if (first.toUpperCase() === "ACK") this.acknowledged = Number(second);
    else this.send("+OK\r\n");
  }

  private onPsync(replid: string, offset: string): void {
    this.requests.push(`${replid} ${offset}`);
    if (this.requests.length > this.answersMax) return;
    if (this.resumes) {
      this.send(`+CONTINUE ${this.replid}\r\n`);
      return;
    }
    this.send(`+FULLRESYNC ${this.replid} 0\r\n$${this.image.length}\r\n`);
    this.socket?.write(this.image.subarray(0, this.imageSent));
    if (this.imageSent >= this.image.length) this.send(this.behindImage);
  }
}
