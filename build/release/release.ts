/**
 * `npm run release`: writes an archive and a Debian package for x64 and for arm64, a bill of materials, and their
 * checksums to build/out/release. It needs `tar`, `gzip` and `dpkg-deb`.
 */
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join, relative } from "node:path";
import { messageOf } from "../../src/base/attempt.ts";
import { atollVersion } from "../../src/base/version.ts";
import { type Commit, findCommit } from "../commit.ts";
import { NO_CONTACT_WARNING, ownerContact } from "../contact.ts";
import { buildExecutable } from "../executable.ts";
import { sbomText } from "../notices/sbom.ts";
import { readCheckout } from "../release-check/checkout.ts";
import { releaseParts } from "../release-check/parts.ts";
import { objections } from "../release-check/results.ts";
import { hostTarget, type Target } from "../targets.ts";
import { root, runProgram } from "../tools.ts";
import { outputDirectory, type Say } from "../wasm.ts";
import { writeContents } from "./contents.ts";
import { buildDebianPackage } from "./debian.ts";

const SYSTEMS: readonly { readonly target: Target; readonly architecture: string }[] = [
  { target: "linux-x64", architecture: "amd64" },
  { target: "linux-arm64", architecture: "arm64" },
];

/** Returns a version that dpkg sorts by the time of the commit, such as `0.2.0+20260131.120000.g1a2b3c4d`. */
export function releaseVersion(commit: Required<Commit>): string {
  const time = new Date(commit.seconds * 1000).toISOString().slice(0, 19);
  const stamp = time.replace(/[-:]/g, "").replace("T", ".");
  return `${atollVersion}+${stamp}.g${commit.id.slice(0, 8)}${commit.isDirty ? ".dirty" : ""}`;
}

/** Replaces build/out/release when all files are complete, and returns its path. */
async function buildRelease(say: Say): Promise<string> {
  const missing = ["tar", "gzip", "dpkg-deb"].find((program) => Bun.which(program) === null);
  if (missing !== undefined) throw new Error(`a release needs the program ${missing}`);
  const found = findCommit();
  if (found === undefined) {
    throw new Error("a release must name its commit, but git does not know it: set ATOLL_COMMIT");
  }
  const commit = { seconds: Math.floor(Date.now() / 1000), ...found };
  if (commit.isDirty) say("the sources differ from their commit; the version says so");
  const facts = {
    version: releaseVersion(commit),
    seconds: commit.seconds,
    contact: ownerContact(),
  };

  mkdirSync(outputDirectory, { recursive: true });
  const work = mkdtempSync(join(outputDirectory, "release-"));
  // A shared folder passes its setgid bit on to all folders in it, and dpkg-deb refuses that bit.
  chmodSync(work, 0o700);
  const fresh = join(work, "files");
  const output = join(outputDirectory, "release");
  try {
    mkdirSync(fresh);
    for (const { target, architecture } of SYSTEMS) {
      const executable = await buildExecutable(target === hostTarget() ? undefined : target, say);
      const shared = { ...facts, executable };
      say(`packing ${target}...`);
      await Promise.all([
        buildArchive({ ...shared, target }, work, fresh),
        buildDebianPackage({ ...shared, architecture }, work, fresh),
      ]);
    }
    writeFileSync(join(fresh, `atoll-${facts.version}.cdx.json`), sbomText(facts));
    writeChecksums(fresh);
    rmSync(output, { recursive: true, force: true });
    renameSync(fresh, output);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
  if (facts.contact === undefined) say(NO_CONTACT_WARNING);
  const warning = await uncheckedWarning();
  if (warning !== undefined) say(warning);
  return output;
}

/** This only warns, because the check itself builds packages, and so do users who have just the sources. */
async function uncheckedWarning(): Promise<string | undefined> {
  const reasons = await readCheckout(root)
    .then((checkout) => objections(root, releaseParts(), checkout))
    .catch((error) => [`its results cannot be read (${messageOf(error)})`]);
  if (reasons.length === 0) return undefined;
  return `warning: this code has not passed npm run check-release: ${reasons.join("; ")}`;
}

async function buildArchive(
  facts: { executable: string; version: string; seconds: number; target: Target },
  work: string,
  output: string,
): Promise<void> {
  const name = `atoll-${facts.version}-${facts.target}`;
  writeContents(join(work, name), "/usr/local", facts.executable);
  await runProgram([
    "tar",
    "--create",
    "--gzip",
    "--sort=name",
    `--mtime=@${facts.seconds}`,
    "--owner=0",
    "--group=0",
    "--numeric-owner",
    "--file",
    join(output, `${name}.tar.gz`),
    "--directory",
    work,
    name,
  ]);
}

/** Writes the file that `sha256sum --check` reads. */
function writeChecksums(directory: string): void {
  const lines = readdirSync(directory)
    .sort()
    .map((name) => `${Bun.SHA256.hash(readFileSync(join(directory, name)), "hex")}  ${name}\n`);
  writeFileSync(join(directory, "SHA256SUMS"), lines.join(""));
}

if (import.meta.main) {
  const say: Say = (line) => process.stdout.write(`atoll: ${line}\n`);
  try {
    if (process.argv.length > 2) throw new Error("npm run release takes no arguments");
    // The modes of the packed files must not depend on who packs them.
    process.umask(0o022);
    const output = await buildRelease(say);
    for (const name of readdirSync(output).sort()) say(relative(root, join(output, name)));
  } catch (error) {
    process.stderr.write(`atoll: ${messageOf(error)}\n`);
    process.exit(1);
  }
}
