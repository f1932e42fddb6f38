import { clientNameBytesMax } from "../../base/limits.ts";
import { error, type ReplyValue } from "../../base/redis/reply.ts";

/**
 * Returns an error unless a client's name, or an attribute of its library, is short printable ASCII without spaces, so
 * that CLIENT LIST has one line per client.
 */
export function nameFault(name: string, subject = "Client names"): ReplyValue | undefined {
  if (name.length > clientNameBytesMax)
    return error(`ERR ${subject} cannot be longer than ${clientNameBytesMax} bytes.`);
  if (/^[!-~]*$/.test(name)) return undefined;
  return error(`ERR ${subject} cannot contain spaces, newlines or special characters.`);
}
