/** The names of the hashes that an uplink keeps beside a key. Each is in the slot of its key. */
import { latin1 } from "../base/bytes/bytes.ts";
import { crc32 } from "../base/hashes/crc32.ts";
import { keyHashSlot } from "../base/redis/hash-slot.ts";

/** All these names contain this word. */
export const namePart = "atoll-uplink:";

/** The prefix follows this word in the name of an outbox's consumer group. Atoll does not hide such a group. */
export const outboxPart = "atoll-outbox:";

/** Returns the name of the hash at the centre. It begins with the prefix, so that the site's user may write it. */
export function stateKeyOf(prefix: string, key: string): string {
  const slot = keyHashSlot(prefix + key);
  const start = prefix + namePart;
  const usual = [`${start}:${key}`, `${start}{${prefix}${key}}`];
  return usual.find((name) => keyHashSlot(name) === slot) ?? `${start}#{${tagFor(slot)}}${key}`;
}

/** Returns the name of the hash at a site that runs Redis or Valkey. */
export function stampsKeyOf(prefix: string, key: string): string {
  const slot = keyHashSlot(key);
  const usual = /^[^{]*\{([^}]+)\}/.exec(key)?.[1] ?? key;
  const tag = usual === "" || usual.includes("}") ? tagFor(slot) : usual;
  return `${namePart}{${tag}}${key}:${checksumOf(prefix)}`;
}

/** The inverse of `stampsKeyOf`. */
export function streamOfStampsKey(prefix: string, name: string): string | undefined {
  const key = name.slice(name.indexOf("}") + 1, name.lastIndexOf(":"));
  return name.startsWith(namePart) && stampsKeyOf(prefix, key) === name ? key : undefined;
}

/** A branch's name has this tag, which tells it from those that a key has brought along from another name. */
export function nameTagOf(key: string): string {
  return checksumOf(key).slice(-4).padStart(4, "0");
}

export function checksumOf(text: string): string {
  return crc32(latin1(text), 0).toString(16);
}

/** Returns a hash tag in this slot. Only keys with braces that are no hash tag need the search. */
function tagFor(slot: number): string {
  for (let tag = 0; ; tag++) {
    if (keyHashSlot(`{${tag}}`) === slot) return `${tag}`;
  }
}
