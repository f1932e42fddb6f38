/**
 * IP addresses as text, in the form that inet_ntop produces. The runtime's URL parser reads and shortens them, because
 * loading `node:net` would cost every server more than a megabyte.
 */

export const PORT_MAX = 65_535;

/** Returns the normal form, or null if the text is neither an IPv4 nor an IPv6 address. */
export function normalIp(text: string): string | null {
  if (isIpv4(text)) return text;
  const short = shortIpv6(text);
  if (short === null) return null;
  // Unlike a URL, inet_ntop writes an embedded IPv4 address with dots.
  const prefix = /^::(?:ffff:)?(?=\w+:\w+$)/.exec(short)?.[0];
  return prefix === undefined ? short : `${prefix}${ipBytes(short)?.slice(12).join(".")}`;
}

/** A URL also accepts other forms, such as octal numbers, but it rewrites them. */
export function isIpv4(text: string): boolean {
  return /^\d+(?:\.\d+){3}$/.test(text) && URL.parse(`http://${text}`)?.hostname === text;
}

export function isIpv6(text: string): boolean {
  return shortIpv6(text) !== null;
}

export function isLoopback(address: string): boolean {
  return address.startsWith("127.") || address === "::1";
}

/** Returns the 4 or 16 bytes of an address, or null if the text is none. */
export function ipBytes(text: string): number[] | null {
  if (isIpv4(text)) return text.split(".").map(Number);
  return ipv6Words(text)?.flatMap((word) => [word >> 8, word & 0xff]) ?? null;
}

/** Returns eight 16-bit numbers, or null. */
export function ipv6Words(text: string): number[] | null {
  const halves = shortIpv6(text)?.split("::");
  if (halves === undefined) return null;
  const [head = [], tail = []] = halves.map((half) => half.match(/\w+/g) ?? []);
  const zeros = new Array<string>(8 - head.length - tail.length).fill("0");
  return [...head, ...zeros, ...tail].map((word) => Number.parseInt(word, 16));
}

/** Returns the form of RFC 5952, or null. */
function shortIpv6(text: string): string | null {
  // The runtime's parser refuses some valid addresses that end in an IPv4 address, so that part is given as hex.
  const hex = text.replace(/(?<=:)[\d.]+$/, (tail) => {
    if (!isIpv4(tail)) return tail;
    const [a = 0, b = 0, c = 0, d = 0] = tail.split(".").map(Number);
    return `${((a << 8) | b).toString(16)}:${((c << 8) | d).toString(16)}`;
  });
  // Other characters could end the URL's host or be skipped, and the parser overlooks a single colon at the end.
  if (!/^[\da-f:]*(?:[\da-f]|::)$/i.test(hex)) return null;
  return URL.parse(`http://[${hex}]`)?.hostname.slice(1, -1) ?? null;
}
