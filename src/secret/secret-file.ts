/** Reads the secret file and watches it for changes. Error messages never include the file's content. */

import { readFileSync, statSync } from "node:fs";
import { messageOf } from "../base/attempt.ts";
import { trimEnd } from "../base/text/characters.ts";
import { cleanText, encodingProblem } from "../base/text/saved-text.ts";
import { containsSecret, secretPrefix } from "../base/text/secret-text.ts";
import { secretFileBytesMax, secretLengthMin, secretsMax } from "./limits.ts";
import { KEY_BYTES, Secret, type Secrets } from "./secret.ts";

/** A problem is a whole sentence that names the file. */
export type SecretsRead = { readonly secrets: Secrets } | { readonly problem: string };

export function readSecrets(path: string): SecretsRead {
  if (containsSecret(path))
    return { problem: "A secret was given instead of the path of a secret file." };
  const read = readSmallFile(path, advice);
  const found = typeof read === "string" ? parseSecrets(read) : read;
  return "secrets" in found ? found : { problem: `The secret file ${path} ${found.problem}.` };
}

/**
 * Returns one character for each byte. A problem continues a sentence about the file; `hint` says what belongs into it.
 */
export function readSmallFile(path: string, hint: string): string | { readonly problem: string } {
  try {
    const status = statSync(path);
    if (status.isDirectory()) {
      return { problem: "is a directory. Docker makes one if the file to mount is missing" };
    }
    // A pipe could block the process, and cannot be read again.
    if (!status.isFile()) return { problem: "is not a regular file" };
    if (status.size > secretFileBytesMax) return { problem: `is too large. ${hint}` };
    const saved = readFileSync(path, "latin1");
    const problem = encodingProblem(saved);
    return problem === undefined ? saved : { problem: `cannot be read: ${problem}` };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return { problem: "does not exist" };
    const reason = code === "EACCES" ? `user ${process.getuid?.()} has no permission` : undefined;
    return { problem: `cannot be read: ${reason ?? messageOf(error)}` };
  }
}

const advice = "Run 'atoll secret' to generate a secret";
const ownForm = new RegExp(`^${secretPrefix}[0-9a-f]{${2 * KEY_BYTES}}$`);
/** `>>` joins two secrets in one line if the first had no line feed. */
const beforeOwnForm = new RegExp(`(?=${secretPrefix})`);
/** In UTF-8: the no-break space and the zero-width space, which come with text that is copied from a page. */
const oddSpaces = /\xc2\xa0|\xe2\x80\x8b/g;
const distinctCharactersMin = 8;

/** Takes a text with one character per byte. A problem continues a sentence about the file. */
export function parseSecrets(saved: string): SecretsRead {
  // A power failure may leave zero bytes at the end of a file.
  const lines = trimEnd(cleanText(saved, { hasQuotes: false }), "\0\n").split(/\r?\n|\r/);
  const texts = new Set<string>();
  for (const [index, line] of lines.entries()) {
    // Windows PowerShell's `>>` appends UTF-16 to any file.
    if (line.includes("\0")) {
      const cause = "as UTF-16 without a byte order mark has. Save the whole file as UTF-8";
      return { problem: `has zero bytes in line ${index + 1}, ${cause}` };
    }
    const bare = line
      .replace(oddSpaces, " ")
      .replace(/(?:^|[ \t])#.*/, "")
      .trim()
      .replace(/^(["'])(.*)\1$/, "$2");
    if (bare === "") continue;
    for (const text of bare.split(beforeOwnForm)) {
      const flaw = flawOf(text);
      if (flaw !== undefined) return { problem: `has ${flaw} in line ${index + 1}. ${advice}` };
      texts.delete(text);
      texts.add(text);
    }
  }
  if (texts.size === 0) return { problem: `has no secret. ${advice}` };
  if (texts.size > secretsMax) {
    return { problem: `has ${texts.size} secrets, but at most ${secretsMax} are allowed` };
  }
  return { secrets: [...texts].map((text) => new Secret(text)) };
}

function flawOf(text: string): string | undefined {
  if (/[ \t]/.test(text)) return "more than one word";
  if (/[^!-~]/.test(text)) return "characters other than printable ASCII";
  if (text.toLowerCase().startsWith(secretPrefix)) {
    return ownForm.test(text) ? undefined : "a secret that is cut off or changed";
  }
  // A recorded handshake allows any number of guesses.
  if (text.length < secretLengthMin) return `a secret of fewer than ${secretLengthMin} characters`;
  return new Set(text).size < distinctCharactersMin ? "a secret that is easy to guess" : undefined;
}

/**
 * Keeps the secrets of a file up to date. It has no timer: the owner calls `check` every `secretCheckMs`, which costs
 * one `stat`. Unlike inotify, that follows renames, links and mounts wherever they lead.
 */
export class SecretWatcher {
  /** The state of the file at the last check. */
  private stamp = "";
  private isSettled = false;
  private reported = "";

  /** `secrets` are those that `readSecrets` has returned. */
  constructor(
    readonly path: string,
    public secrets: Secrets,
  ) {}

  /** True while the file is bad or missing, and `secrets` are the last good ones. */
  get isStale(): boolean {
    return this.reported !== "";
  }

  /** Returns new secrets, or a problem that has not been returned yet, or else undefined. */
  check(): SecretsRead | undefined {
    const stamp = stampOf(this.path);
    const isSame = stamp === this.stamp;
    if (isSame && this.isSettled) return undefined;
    this.stamp = stamp;
    const read = readSecrets(this.path);
    if ("problem" in read) {
      this.isSettled = false;
      // A file that is being written may be empty for a moment.
      if (!isSame || read.problem === this.reported) return undefined;
      this.reported = read.problem;
      return { problem: `${read.problem} The secrets that were read before stay valid.` };
    }
    // Times of files are coarse: a second write may leave the same stamp. So each state is read twice.
    this.isSettled = isSame;
    this.reported = "";
    if (fingerprints(read.secrets) === fingerprints(this.secrets)) return undefined;
    this.secrets = read.secrets;
    return read;
  }
}

export function fingerprints(secrets: Secrets): string {
  return secrets.map(({ fingerprint }) => fingerprint).join();
}

function stampOf(path: string): string {
  try {
    const { ino, size, ctimeMs } = statSync(path);
    return `${ino} ${size} ${ctimeMs}`;
  } catch {
    return "missing";
  }
}
