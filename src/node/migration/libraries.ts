/**
 * Copies function libraries to the target of a slot migration, because clients call functions on the keys that move.
 * The target receives only the libraries that it lacks. Its own are never replaced, because there is no way to tell
 * which of two versions is newer.
 */
import type { Logger } from "../../base/log.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Peer } from "./peer.ts";
import type { SlotJob } from "./slot-job.ts";

/** Returns true for the errors of FUNCTION LOAD about a name that a library or function has already. */
export function isNameTaken(error: string): boolean {
  return /^(?:ERR )?(?:Library|Function) \S+ already exists/.test(error);
}

export function warnOfLibrary(log: Logger, job: SlotJob, reason: string): void {
  log.warning(
    `Slot migration ${job.name}: the function libraries of the two nodes differ, ` +
      `and the target keeps its own: ${reason}`,
  );
}

/** Loads the source's libraries that the target lacks. `warn` gets the reason for each one that still differs. */
export function copyLibraries(
  { source, target }: { readonly source: Peer; readonly target: Peer },
  warn: (reason: string) => void,
  done: () => void,
): void {
  const load = (codes: string[]): void => {
    const code = codes.pop();
    if (code === undefined) done();
    else {
      target.call(["FUNCTION", "LOAD", code], (reply) => {
        // Without a connection, the migration itself fails next.
        if (reply.type === "error" && !/^(?:IOERR|NOAUTH)/.test(reply.text)) warn(reply.text);
        load(codes);
      });
    }
  };
  const list = ["FUNCTION", "LIST", "WITHCODE"];
  source.call(list, (offered) =>
    target.call(list, (own) => {
      const known = new Set(codesIn(own));
      load(codesIn(offered).filter((code) => !known.has(code)));
    }),
  );
}

/** A node that refuses FUNCTION LIST shows no libraries. */
function codesIn(reply: Reply): string[] {
  return reply.items.flatMap(
    ({ items }) =>
      items[items.findLastIndex(({ text }) => text === "library_code") + 1]?.text ?? [],
  );
}
