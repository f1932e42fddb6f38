import { dlopen, FFIType, ptr } from "bun:ffi";
import { expect } from "bun:test";

const { i32, ptr: pointer, u64_fast } = FFIType;
const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const MSG_DONTWAIT = 0x40;

/** Receives datagrams in place of systemd or syslog. */
export class DatagramSocket {
  private readonly system = dlopen("libc.so.6", {
    socket: { args: [i32, i32, i32], returns: i32 },
    bind: { args: [i32, pointer, i32], returns: i32 },
    recv: { args: [i32, pointer, u64_fast, i32], returns: i32 },
    close: { args: [i32], returns: i32 },
  }).symbols;
  private readonly descriptor = this.system.socket(AF_UNIX, SOCK_DGRAM, 0);
  private text = "";

  constructor(path: string) {
    const address = Buffer.from(`\x01\0${path.replace(/^@/, "\0")}`);
    expect(this.system.bind(this.descriptor, ptr(address), address.length)).toBe(0);
  }

  /** Returns everything that has arrived so far. */
  received(): string {
    const buffer = Buffer.alloc(512);
    for (;;) {
      const length = this.system.recv(this.descriptor, ptr(buffer), buffer.length, MSG_DONTWAIT);
      if (length <= 0) return this.text;
      this.text += buffer.toString("latin1", 0, length);
    }
  }

  close(): void {
    this.system.close(this.descriptor);
  }
}
