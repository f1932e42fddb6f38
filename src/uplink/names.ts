/**
 * Builds the names of the bookkeeping hashes that an uplink keeps for each key. Each hash is in the same cluster slot
 * as its key.
 */
import { latin1 } from "../base/bytes/bytes.ts";
import { crc32 } from "../base/hashes/crc32.ts";
import { keyHashSlot, SLOT_COUNT } from "../base/redis/hash-slot.ts";

/** The name of every bookkeeping key of an uplink contains this string. */
export const namePart = "atoll-uplink:";

/**
 * An outbox's consumer group is named with this string followed by the uplink's prefix. Atoll does not hide such a
 * group from applications.
 */
export const outboxPart = "atoll-outbox:";

/**
 * Returns the name of the key's state hash at the centre. It starts with the site's prefix, so that the ACL of the
 * site's user allows writing it.
 */
export function stateKeyOf(prefix: string, key: string): string {
  const slot = keyHashSlot(prefix + key);
  const start = prefix + namePart;
  const usual = [`${start}:${key}`, `${start}{${prefix}${key}}`];
  return usual.find((name) => keyHashSlot(name) === slot) ?? `${start}#{${tagFor(slot)}}${key}`;
}

/** Returns the name of a receipt in a slot of the centre, or undefined if no key with this prefix can be there. */
export function receiptKeyOf(prefix: string, slot: number): string | undefined {
  if (!Number.isInteger(slot) || slot < 0 || slot >= SLOT_COUNT) return undefined;
  const fixesSlot = keyHashSlot(`${prefix}{0}`) === keyHashSlot(`${prefix}{1}`);
  if (fixesSlot) return undefined;
  const name = `${prefix}${namePart}receipt{${tagFor(slot)}}`;
  return keyHashSlot(name) === slot ? name : undefined;
}

/** Returns the name of the hash at the site that holds the losses which a centre has not heard of. */
export function lossesKeyOf(prefix: string): string {
  return `${namePart}losses:${checksumOf(prefix)}`;
}

/**
 * Returns true for a name from `lossesKeyOf` or `checkpointsKeyOf`, with any prefix. These hashes can outlast all keys
 * of the applications.
 */
export function isSiteBookkeeping(name: string): boolean {
  const checksum = /:(?:0|[1-9a-f][0-9a-f]{0,7})$/;
  if (!name.startsWith(namePart) || !checksum.test(name)) return false;
  const withoutChecksum = (text: string): string => text.replace(checksum, "");
  const stem = withoutChecksum(name);
  const stream = stem.slice(stem.indexOf("}") + 1);
  return [lossesKeyOf(""), checkpointsKeyOf("", stream)].map(withoutChecksum).includes(stem);
}

/** Returns a name in the same slot, under which an operator can keep a key. Each `occasion` gives another name. */
export function spareKeyOf(key: string, occasion: string): string {
  const slot = keyHashSlot(key);
  const end = `:old-${nameTagOf(occasion)}`;
  const usual = [key + end, `{${key}}${end}`];
  return usual.find((name) => keyHashSlot(name) === slot) ?? `{${tagFor(slot)}}${key}${end}`;
}

/** Returns the name of the hash that holds a stream's checkpoints at a site that runs Redis or Valkey. */
export function checkpointsKeyOf(prefix: string, key: string): string {
  const slot = keyHashSlot(key);
  const usual = /^[^{]*\{([^}]+)\}/.exec(key)?.[1] ?? key;
  const tag = usual === "" || usual.includes("}") ? tagFor(slot) : usual;
  return `${namePart}{${tag}}${key}:${checksumOf(prefix)}`;
}

/**
 * Returns the name of the stream whose checkpoints the hash `name` holds, if any. This is the inverse of
 * `checkpointsKeyOf`.
 */
export function streamOfCheckpointsKey(prefix: string, name: string): string | undefined {
  const key = name.slice(name.indexOf("}") + 1, name.lastIndexOf(":"));
  return name.startsWith(namePart) && checkpointsKeyOf(prefix, key) === name ? key : undefined;
}

/**
 * Returns a short checksum of the key's name, which is part of each branch name. It reveals checkpoints that were
 * written while the key had a different name.
 */
export function nameTagOf(key: string): string {
  return checksumOf(key).slice(-4).padStart(4, "0");
}

export function checksumOf(text: string): string {
  return crc32(latin1(text), 0).toString(16);
}

/** Searches for a hash tag that maps to this slot. */
function tagFor(slot: number): string {
  for (let tag = 0; ; tag++) {
    if (keyHashSlot(`{${tag}}`) === slot) return `${tag}`;
  }
}
