/** Formats commands as lines of MONITOR output. */
import { monitorPieceBytes } from "../../base/limits.ts";
import { quotedByte } from "../../config/quoting.ts";

/** Sends the first `length` bytes of the buffer, which are valid only during the call. */
type Send = (bytes: Uint8Array, length: number) => void;

/**
 * Writes each MONITOR line in pieces through one fixed buffer. Building the line as a string would take sixty times as
 * much memory as a binary argument itself.
 */
export class MonitorLine {
  private readonly buffer = new Uint8Array(monitorPieceBytes);
  private length = 0;

  write(head: string, argv: readonly Uint8Array[], send: Send): void {
    this.append(head, send);
    for (const argument of argv) {
      this.append(' "', send);
      for (let at = 0; at < argument.length; at++)
        this.append(quotedByte(argument[at] as number), send);
      this.append('"', send);
    }
    this.append("\r\n", send);
    this.flush(send);
  }

  private append(text: string, send: Send): void {
    for (let at = 0; at < text.length; at++) {
      if (this.length === monitorPieceBytes) this.flush(send);
      this.buffer[this.length++] = text.charCodeAt(at);
    }
  }

  private flush(send: Send): void {
    send(this.buffer, this.length);
    this.length = 0;
  }
}
