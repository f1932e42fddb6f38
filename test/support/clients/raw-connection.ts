import { settle } from "../servers/barriers.ts";
import { until } from "../servers/server.ts";
import { encodeCommand, RespClient } from "./resp-client.ts";

/** A connection that shows every received byte. */
export class RawConnection {
  private text = "";
  private socket: Awaited<ReturnType<typeof Bun.connect>> | undefined;
  /** A second connection, to find out when the server has sent everything. */
  private witness: RespClient | undefined;

  async open(port: number): Promise<void> {
    this.witness = await RespClient.connect({ port });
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
    if (this.witness !== undefined) await settle(this.witness);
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
