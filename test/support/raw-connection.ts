import { encodeCommand } from "./resp-client.ts";
import { until } from "./server.ts";

/** A connection that shows every received byte. */
export class RawConnection {
  private text = "";
  private socket: Awaited<ReturnType<typeof Bun.connect>> | undefined;
  /** A second connection. When it has a reply, the server has already sent everything that it had to send before. */
  private witness: Witness | undefined;

  async open(port: number): Promise<void> {
    this.witness = await Witness.open(port);
    this.socket = await Bun.connect({
      hostname: "127.0.0.1",
      port,
      socket: {
        data: (_, chunk) => {
          this.text += chunk.toString("latin1");
        },
      },
    });
  }

  /** Sends a line and returns the bytes received after it. */
  say(line: string): Promise<string> {
    return this.sayAll([line]);
  }

  /**
   * Sends all lines at once. A busy server may serve others before the last one: `end` is a text that only the last reply
   * has.
   */
  async sayAll(lines: readonly string[], end = ""): Promise<string> {
    this.text = "";
    this.socket?.write(Buffer.concat(lines.map((line) => encodeCommand(line.split(" ")))));
    await until(() => this.text.includes(end));
    // The first reply may have been sent before the server read our lines.
    await this.witness?.ask();
    await this.witness?.ask();
    // Both connections are read in one turn of the event loop, in any order.
    await Bun.sleep(1);
    return this.take().replace(/id\r\n:\d+/, "id");
  }

  take(): string {
    const { text } = this;
    this.text = "";
    return text;
  }

  close(): void {
    this.socket?.end();
    this.witness?.close();
  }
}

/** A second connection to the same server. */
class Witness {
  private answered: (() => void) | undefined;
  private constructor(private readonly socket: Awaited<ReturnType<typeof Bun.connect>>) {}

  static async open(port: number): Promise<Witness> {
    let witness: Witness | undefined;
    const socket = await Bun.connect({
      hostname: "127.0.0.1",
      port,
      socket: { data: () => witness?.answered?.() },
    });
    witness = new Witness(socket);
    return witness;
  }

  ask(): Promise<void> {
    return new Promise((resolve) => {
      this.answered = resolve;
      this.socket.write("PING\r\n");
    });
  }

  close(): void {
    this.socket.end();
  }
}
