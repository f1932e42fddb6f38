/** Parses, validates and formats host names and `host:port` addresses. IP addresses are handled in `ip.ts`. */

export interface Address {
  /** A name or an IP address, without brackets. */
  readonly host: string;
  readonly port: number;
}

/** The limit of DNS, and one less than the size of the field on the cluster bus. */
export const HOST_NAME_LENGTH_MAX = 255;

/** Returns `host:port`, with brackets around an IPv6 address (Redis's anetFormatAddr). */
export function addressText(address: Address): string;
export function addressText(host: string, port: number): string;
export function addressText(host: Address | string, port?: number): string {
  if (typeof host !== "string") return addressText(host.host, host.port);
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * Splits `host:port` at the last colon, so an IPv6 address may come with or without brackets. It checks nothing: the
 * host may be empty, as in MOVED from a node that does not know its address.
 */
export function splitAddress(text: string): Address {
  const colon = text.lastIndexOf(":");
  if (colon < 0) return { host: text, port: Number.NaN };
  return { host: withoutBrackets(text.slice(0, colon)), port: Number(text.slice(colon + 1)) };
}

export function withoutBrackets(host: string): string {
  return host.startsWith("[") && host.endsWith("]") ? host.slice(1, -1) : host;
}

/** Returns true for text that can only be an IPv4 or IPv6 address, and not the name of a host. */
export function isIpAddress(text: string): boolean {
  return text.includes(":") || /^\d+(\.\d+){3}$/.test(text);
}

/** Returns true for text that may be given to the resolver. Container engines also make names with `_`. */
export function isHostName(text: string): boolean {
  return text.length <= HOST_NAME_LENGTH_MAX && /^[\w.-]+$/.test(text);
}

/**
 * The stricter rule for a name that a user types and that is then stored. No label is empty or begins with a hyphen.
 * The last one is no number, because that is a mistyped IP address.
 */
export function isWellFormedName(text: string): boolean {
  return text.length <= 253 && /^(?:\w[\w-]*\.)*(?!\d+\.?$)\w[\w-]*\.?$/.test(text);
}

/** Redis's rule for `cluster-announce-hostname`, which has no `_`. The empty text means none. */
export function isAnnouncedName(text: string): boolean {
  return text.length <= HOST_NAME_LENGTH_MAX && /^[0-9A-Za-z.-]*$/.test(text);
}

/** The rule for a node's address on the bus and in `nodes.conf` (NET_IP_STR_LEN). The empty text means unknown. */
export function isAddressText(text: string): boolean {
  return /^[0-9A-Za-z.:%_-]{0,45}$/.test(text);
}

/** Returns a host name without its domain, in lower case. */
export function firstLabel(name: string): string {
  return name.toLowerCase().replace(/\..*/, "");
}
