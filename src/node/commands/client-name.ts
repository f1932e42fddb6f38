import { error } from "../../base/redis/reply.ts";

export const badClientName = error(
  "ERR Client names cannot contain spaces, newlines or special characters.",
);

/** Returns true for printable ASCII without spaces, so that CLIENT LIST has one line per client. */
export function isClientName(name: string): boolean {
  return /^[!-~]*$/.test(name);
}
