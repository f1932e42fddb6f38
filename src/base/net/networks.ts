/** Lists of networks in CIDR notation, such as `10.0.0.0/8 fd00::/8 !10.0.0.1`. `!` excludes a network. */
import { ipv6Words } from "./ip.ts";

export interface Network {
  /** The address without its last `hostBits`. */
  readonly prefix: bigint;
  readonly hostBits: bigint;
  readonly isExcluded: boolean;
}

/** Returns null if the text is no such list. */
export function parseNetworks(list: string): Network[] | null {
  const networks: Network[] = [];
  for (const word of list.match(/\S+/g) ?? []) {
    const [, sign, ip = "", length] = /^(!?)([^/]+)(?:\/(\d{1,3}))?$/.exec(word) ?? [];
    const address = ipNumber(ip);
    const bits = ip.includes(":") ? 128 : 32;
    const hostBits = BigInt(bits - Number(length ?? bits));
    if (address === null || hostBits < 0) return null;
    networks.push({ prefix: address >> hostBits, hostBits, isExcluded: sign === "!" });
  }
  return networks;
}

export function isInNetworks(ip: string, networks: readonly Network[]): boolean {
  const address = ipNumber(ip);
  if (address === null) return false;
  const matches = networks.filter(({ prefix, hostBits }) => address >> hostBits === prefix);
  return matches.length > 0 && !matches.some(({ isExcluded }) => isExcluded);
}

/** Returns 128 bits; an IPv4 address is mapped into IPv6. */
function ipNumber(ip: string): bigint | null {
  if (!/[.:]/.test(ip)) return null;
  const words = ipv6Words(ip.includes(":") ? ip : `::ffff:${ip}`);
  return words?.reduce((number, word) => (number << 16n) | BigInt(word), 0n) ?? null;
}
