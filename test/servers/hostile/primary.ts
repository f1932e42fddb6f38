/** A primary that sends damaged data sets, wrong lengths, invalid offsets, and commands that no primary sends. */
import { createServer, type Server, type Socket } from "node:net";
import type { Prng } from "../../../src/base/prng.ts";
import { encodeCommand } from "../../support/clients/resp-client.ts";

const commands: readonly (readonly string[])[] = [
  ...[["PING"], ["SET", "a", "1"], ["NOSUCH"], ["GET"], ["REPLCONF", "GETACK", "*"], ["REPLCONF"]],
  ...[["REPLCONF", "ACK", "99"], ["PSYNC", "?", "-1"], ["SYNC"], ["SUBSCRIBE", "c"], ["MULTI"]],
  ...[["EXEC"], ["DISCARD"], ["WATCH", "a"], ["BLPOP", "none", "0"], ["SELECT", "9999"]],
  ...[["SELECT", "3"], ["CLIENT", "KILL", "TYPE", "master"], ["CLIENT", "REPLY", "OFF"], ["RESET"]],
  ...[["HELLO", "3"], ["AUTH", "x"], ["QUIT"], ["WAIT", "1", "0"], ["REPLICAOF", "NO", "ONE"]],
  ...[["FLUSHALL"], ["SWAPDB", "0", "1"], ["BGSAVE"], ["RESTORE", "r", "0", "junk"], [""]],
  ...[["LPUSH", "a", "wrong type"], ["CLUSTER", "RESET"], ["MONITOR"], ["PUBLISH", "c", "m"]],
];
const noCommands = ["*1000000\r\n", "*2\r\n$536870912\r\nab", "x\r\n", "*-1\r\n", "$5\r\n", "\0\0"];
const numbers = ["0", "0", "1", "-1", "9007199254740991", "9223372036854775808", "x", ""];
const refusals = ["+CONTINUE\r\n", "+FULLRESYNC\r\n", "-ERR x\r\n", "+OK\r\n", "\n\n\n", "*3\r\n"];
const lengths = ["-1", "-5", "0", "1", "99999999999999999999", "x", "EOF:", "EOF:short"];

export class HostilePrimary {
  private readonly server: Server;

  /** `image` is a complete RDB file, which is then damaged. */
  constructor(
    private readonly prng: Prng,
    private readonly image: Buffer,
  ) {
    this.server = createServer((socket) => {
      socket.on("error", () => undefined);
      socket.on("data", (bytes) => this.answer(socket, bytes.toString("latin1")));
    });
  }

  async listen(): Promise<number> {
    await new Promise<void>((resolve) => this.server.listen(0, "127.0.0.1", resolve));
    return (this.server.address() as { port: number }).port;
  }

  stop(): void {
    this.server.close();
  }

  private answer(socket: Socket, text: string): void {
    if (this.prng.chance(0.03)) socket.write(this.prng.bytes(200));
    else if (/\bP?SYNC\r\n/i.test(text)) this.synchronize(socket);
    else if (text.includes("PING")) socket.write("+PONG\r\n");
    else if (!/\bACK\b/i.test(text)) socket.write("+OK\r\n".repeat(text.split("REPLCONF").length));
  }

  private synchronize(socket: Socket): void {
    const { prng } = this;
    const way = prng.below(10);
    if (way === 0) socket.write(`+CONTINUE ${prng.hex(40)}\r\n`);
    else if (way === 1) socket.write(prng.pick(refusals));
    else this.sendImage(socket);
    for (let left = prng.below(25); left > 0; left--) {
      socket.write(encodeCommand(prng.pick(commands)));
    }
    if (prng.chance(0.2)) socket.write(prng.pick(noCommands));
    if (prng.chance(0.1)) socket.end();
  }

  private sendImage(socket: Socket): void {
    const { prng } = this;
    const image = this.damaged();
    const mark = prng.chance(0.5) ? prng.hex(40) : "";
    let length = mark === "" ? String(image.length) : `EOF:${mark}`;
    if (prng.chance(0.1)) length = prng.pick(lengths);
    const id = prng.chance(0.7) ? "0123456789".repeat(4) : prng.hex(prng.below(50));
    socket.write(`+FULLRESYNC ${id} ${prng.pick(numbers)}\r\n$${length}\r\n`);
    socket.write(image);
    if (prng.chance(0.9)) socket.write(mark);
  }

  /** Returns a damaged file, mostly without a checksum, so that the damage is only found when the values are read. */
  private damaged(): Buffer {
    const { prng } = this;
    const image = Buffer.from(this.image);
    if (prng.chance(0.2)) return image;
    for (let left = 1 + prng.below(4); left > 0; left--) {
      image[9 + prng.below(image.length - 9)] = prng.below(256);
    }
    if (prng.chance(0.8)) image.fill(0, image.length - 8);
    return prng.chance(0.2) ? image.subarray(0, prng.below(image.length)) : image;
  }
}
