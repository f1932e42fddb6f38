/**
 * Reads and rewrites a sentinel's configuration file, which also stores its state. Only the `sentinel`, `user` and
 * `loglevel` lines are rewritten, because a sentinel has no CONFIG SET. A file without Atoll's own directives thus
 * remains readable by Redis.
 *
 * Included files are never written, and their lines are not repeated in the main file. A setting that differs from an
 * included file is written at the end of the main file, where it takes precedence.
 */

import { accessSync, constants, statSync } from "node:fs";
import { dirname } from "node:path";
import type { SentinelLine } from "../../config/configuration.ts";
import { missingFile } from "../../config/directive.ts";
import { splitArguments } from "../../config/quoting.ts";
import { RewrittenFile } from "../../config/rewrite.ts";
import { failureOf } from "../../io/files/disk.ts";
import { pathBytes } from "../../io/files/path.ts";
import { destinationOf } from "../../io/files/replace-file.ts";
import { dropIgnoredPassword, userLines } from "../../node/access/stored-users.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { NodeModules } from "../../node/modules.ts";
import type { Context } from "../../sentinel/context.ts";
import { keyOfLine, sentinelLines, undoingLine } from "../../sentinel/file/write.ts";

/** Returns why a sentinel cannot keep its state in this file. */
export function fileFault(path: string): string | undefined {
  const reason = failureOf(() => {
    if (!statSync(pathBytes(path)).isFile()) throw new Error("Not a regular file");
    accessSync(pathBytes(path), constants.W_OK);
  });
  if (reason !== undefined) return `Sentinel config file ${path} is not writable: ${reason}.`;
  const directory = dirname(destinationOf(path));
  const fault = failureOf(() => accessSync(pathBytes(directory), constants.W_OK));
  return (
    fault &&
    `The directory of the Sentinel config file ${path} is not writable: ${fault}. A sentinel saves its state ` +
      "in a new file beside the old one. In a container, mount a writable directory, not only the file."
  );
}

/**
 * Returns the `sentinel` lines to load. Where several sources say the same thing, the last one counts. But the main
 * file's `monitor` always does: it has the result of the last failover.
 */
export function linesInForce({ configuration, system }: NodeModules): SentinelLine[] {
  const lines = configuration.fileOnly.sentinel;
  const sources = new Map<string, string>();
  for (const { words, file } of lines) {
    const key = keyOfLine(words);
    const isSettled =
      words[0]?.toLowerCase() === "monitor" && sources.get(key) === system.configFile;
    if (!isSettled) sources.set(key, file);
  }
  return lines.filter(({ words, file }) => sources.get(keyOfLine(words)) === file);
}

const prefix = "sentinel ";
/** No old line has this name, so a new line is appended. */
const atEnd = "";

/** Returns the name of a `sentinel` line for `RewrittenFile`. */
function nameOf(line: string): string | undefined {
  const [directive, ...words] = splitArguments(line) ?? [];
  const isOurs = directive?.toLowerCase() === "sentinel" && words.length > 0;
  return isOurs ? prefix + keyOfLine(words) : undefined;
}

export class SentinelFile {
  /** The lines in included files, by their keys. */
  private readonly included = new Map<string, SentinelLine>();
  /** SENTINEL CONFIG SET has changed `loglevel`. */
  private savesLogLevel = false;
  /** What was last written. A file that somebody has deleted is made again from it. */
  private text = "";
  /** The names of its `sentinel` lines, which need not be parsed again before each vote. */
  private readonly names = new Map<string, string>();
  /** Why the last `save` has failed. */
  private failure: string | undefined;

  /** With `savesPort`, the file gets the port that an option has set. */
  constructor(
    private readonly node: BareNode,
    private readonly context: Context,
    private readonly savesPort: boolean,
  ) {
    context.state.logLevel = node.configuration.get("loglevel");
    for (const line of node.configuration.fileOnly.sentinel) {
      if (line.origin === "file" && line.file !== node.system.configFile)
        this.included.set(keyOfLine(line.words), line);
    }
  }

  /** Returns a line about this group in an included file. It would bring the group back, or stop the next start. */
  includedLineOf(group: string): SentinelLine | undefined {
    if (!this.context.state.groups.has(group)) return undefined;
    return [...this.included.values()].find(({ words }) => words.length > 2 && words[1] === group);
  }

  /** Writes the file, and logs a failure once. Returns false if the state is not on disk. */
  save(): boolean {
    const { log } = this.node;
    const failure = this.write();
    if (failure === undefined) log.notice("Sentinel new configuration saved on disk");
    else if (failure !== this.failure) {
      log.warning(
        `WARNING: Sentinel was not able to save the new configuration on disk: ${failure}. ` +
          "It will not vote in failover elections until it can save the file.",
      );
    }
    this.failure = failure;
    return failure === undefined;
  }

  /** Returns the reason if that fails. */
  write(): string | undefined {
    const { configuration, system } = this.node;
    const old = configuration.environment.readFile(system.configFile);
    // A file that cannot be read must not be replaced, because edits would be lost.
    if (!old.ok && old.error !== missingFile) return old.error;
    const file = new RewrittenFile(
      old.ok ? old.value : this.text,
      (line) => this.names.get(line) ?? nameOf(line),
    );
    file.trimEnd();
    this.writeLogLevel(file);
    this.writeDirectives(file);
    this.writeState(file);
    this.text = file.finish();
    return system.replaceFile(system.configFile, this.text);
  }

  private writeLogLevel(file: RewrittenFile): void {
    const { logLevel } = this.context.state;
    this.savesLogLevel ||= logLevel !== this.node.configuration.get("loglevel");
    if (!this.savesLogLevel) return;
    file.claim("loglevel");
    const name = [...file.names].includes("include") ? atEnd : "loglevel";
    file.write(name, `loglevel ${logLevel}`, true);
  }

  private writeDirectives(file: RewrittenFile): void {
    const { node } = this;
    const { configuration } = node;
    if (this.savesPort) {
      file.claim("port");
      file.write("port", `port ${configuration.text("port")}`, true);
    }
    if (configuration.get("aclfile") !== "") return;
    dropIgnoredPassword(node);
    // With `nopass`, a `requirepass` would stop the next start.
    const hadPassword = this.context.state.options.password !== "";
    if (hadPassword && configuration.get("requirepass") === "") file.claim("requirepass");
    file.claim("user");
    for (const user of userLines(node)) file.write("user", `user ${user}`, true);
  }

  private writeState(file: RewrittenFile): void {
    for (const name of file.names) if (name.startsWith(prefix)) file.claim(name);
    this.names.clear();
    const lines = new Map(sentinelLines(this.context).map(({ key, text }) => [key, text]));
    for (const [key, { words }] of this.included) {
      const text = lines.get(key) ?? undoingLine(words);
      if (text !== undefined) lines.set(key, text);
    }
    for (const [key, text] of lines) {
      const name = prefix + key;
      this.names.set(text, name);
      const included = this.included.get(key);
      if (included === undefined) file.write(name, text, true);
      else if (!Bun.deepEquals(included.words, splitArguments(text)?.slice(1)))
        file.write(atEnd, text, true);
    }
  }
}
