/** The address of a unix socket, for the calls of the C library that the runtime does not offer. */

export const AF_UNIX = 1;
export const SOCK_CLOEXEC = 0o2000000;
/** The length of `sun_path` in unix(7), without the zero byte at its end. */
export const socketPathBytesMax = 107;

/** Returns a `struct sockaddr_un`: two bytes for the family, little-endian, and then the path. */
export function unixAddress(path: Buffer): Buffer {
  return Buffer.concat([Buffer.from([AF_UNIX, 0]), path]);
}
