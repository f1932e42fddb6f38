/** Reads the owner's contact for the packages and the notices. Its only home is `author` in package.json. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./tools.ts";

const ADVICE = 'set "author" in package.json to a text of the form "Name <mail address>"';

export const NO_CONTACT_WARNING = `warning: this release names nobody to whom users can report a vulnerability; \
${ADVICE}`;

/** Returns undefined while there is no contact. Throws if it has a form that a Debian package cannot use. */
export function ownerContact(directory = root): string | undefined {
  const { author } = JSON.parse(readFileSync(join(directory, "package.json"), "utf8"));
  if (author === undefined || author === "") return undefined;
  if (typeof author === "string" && /^[^<>\n]+ <[^<>@\s]+@[^<>@\s]+>$/.test(author)) return author;
  throw new Error(`${JSON.stringify(author)} cannot be used as the contact; ${ADVICE}`);
}
