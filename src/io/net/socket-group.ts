/** Sets the group ownership of a Unix socket file. */
import { FFIType, read } from "bun:ffi";
import { chownSync } from "node:fs";
import { systemErrorText } from "../system-error.ts";
import { systemFunctions } from "../system-library.ts";

/** `gr_gid` follows two pointers in `struct group`. */
const groupIdOffset = 16;
const sameOwner = -1;

/** `group` is a name or a number; an empty one changes nothing. Returns a line for the log if that fails. */
export function setSocketGroup(file: Buffer, group: string, directive: string): string | undefined {
  if (group === "") return undefined;
  const failed = `Failed to give the Unix socket to the group '${group}' (${directive})`;
  const id = groupId(group);
  if (id === undefined)
    return `${failed}: the group was not found. You can also give its numeric ID.`;
  try {
    chownSync(file, sameOwner, id);
    return undefined;
  } catch (reason) {
    return `${failed}: ${systemErrorText(reason)}. The server's user must be a member of it.`;
  }
}

/** Returns why this process could not give a file to the group. */
export function groupProblem(group: string): string | undefined {
  if (group === "") return undefined;
  const id = groupId(group);
  if (id === undefined) return `the group ${group} was not found; you can also give its numeric ID`;
  const user = process.geteuid?.();
  if (user === 0 || process.getegid?.() === id || process.getgroups?.().includes(id))
    return undefined;
  return `the user ${user}, as whom Atoll runs, must be a member of the group ${group}`;
}

function groupId(group: string): number | undefined {
  return findGroup(group) ?? (/^\d{1,9}$/.test(group) ? Number(group) : undefined);
}

/** Asks the C library, which also knows groups that are not in /etc/group. */
function findGroup(name: string): number | undefined {
  const system = systemFunctions({ getgrnam: { args: [FFIType.ptr], returns: FFIType.ptr } });
  const entry = system?.getgrnam(Buffer.from(`${name}\0`, "latin1"));
  return entry ? read.u32(entry, groupIdOffset) : undefined;
}
