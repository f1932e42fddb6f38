/** Datagrams to the unix sockets of system services: systemd and syslog. */
import { FFIType } from "bun:ffi";
import { latin1 } from "../../base/bytes/bytes.ts";
import { systemFunctions } from "../system-library.ts";
import { AF_UNIX, SOCK_CLOEXEC, socketPathBytesMax, unixAddress } from "./unix-address.ts";

const SOCK_DGRAM = 2;
const MSG_DONTWAIT = 0x40;
const MSG_NOSIGNAL = 0x4000;

/**
 * Returns a function that sends one datagram, and returns false if that fails. A path that starts with `@` is in the
 * abstract namespace. Without `waits`, it also fails while the receiver's queue is full.
 */
export function datagramSender(
  path: string,
  options: { readonly waits: boolean },
): (message: string) => boolean {
  const name = Buffer.from(path.replace(/^@/, "\0"));
  const { i32, u64_fast, ptr: pointer } = FFIType;
  const system = systemFunctions({
    socket: { args: [i32, i32, i32], returns: i32 },
    sendto: { args: [i32, pointer, u64_fast, i32, pointer, i32], returns: FFIType.i64_fast },
    close: { args: [i32], returns: i32 },
  });
  if (system === undefined || name.length === 0 || name.length > socketPathBytesMax)
    return () => false;
  const address = unixAddress(name);
  const flags = MSG_NOSIGNAL | (options.waits ? 0 : MSG_DONTWAIT);
  return (message) => {
    const descriptor = system.socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return false;
    const bytes = latin1(message);
    const sent = system.sendto(descriptor, bytes, bytes.length, flags, address, address.length);
    system.close(descriptor);
    return Number(sent) === bytes.length;
  };
}
