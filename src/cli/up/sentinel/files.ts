/**
 * Reads and corrects the configuration files of `atoll up --sentinel`. Running servers and sentinels rewrite their
 * files, but a node that was down has missed those changes, so its role and password are updated before each start.
 */

import { attempt } from "../../../base/attempt.ts";
import { fromByteText, toByteText } from "../../../base/bytes/bytes.ts";
import { passwordHash } from "../../../base/hashes/password-hash.ts";
import type { Address } from "../../../base/net/address.ts";
import { quote, splitArguments } from "../../../config/quoting.ts";
import { addressOf } from "../../../sentinel/address.ts";
import { defaultPeriods } from "../../../sentinel/periods.ts";
import { readConfig, readEditedConfig, writeConfig } from "../../../supervisor/config-file.ts";
import type { NodePlace } from "../../../supervisor/node.ts";
import { SENTINEL_SETUP } from "../options.ts";

const { name } = SENTINEL_SETUP;

/** Returns the words that follow `start`, or undefined if the line begins otherwise. */
function after(line: string, start: string): string[] | undefined {
  const words = splitArguments(line) ?? [];
  const count = start.split(" ").length;
  return words.slice(0, count).join(" ").toLowerCase() === start ? words.slice(count) : undefined;
}

function lastValues(lines: readonly string[], start: string): string[] {
  return lines.map((line) => after(line, start)).findLast((words) => words !== undefined) ?? [];
}

/** A node with an unreadable file says so when it starts. */
function linesOf(place: NodePlace): string[] {
  return attempt(() => readConfig(place)) ?? [];
}

/** Returns the primary of the latest failover that a sentinel has stored. */
export function storedPrimary(places: readonly NodePlace[]): Address | undefined {
  const claims = places
    .filter(({ kind }) => kind === "sentinel")
    .map(linesOf)
    .flatMap((lines) => {
      const [host, port] = lastValues(lines, `sentinel monitor ${name}`);
      const [epoch = "0"] = lastValues(lines, `sentinel config-epoch ${name}`);
      const address = addressOf(host, port);
      return address === undefined ? [] : { address, epoch: Number(epoch) };
    });
  return claims.sort((left, right) => right.epoch - left.epoch)[0]?.address;
}

/** Returns the longest time that a sentinel waits before it calls the primary down. */
export function storedDownAfterMs(places: readonly NodePlace[]): number {
  const times = places
    .filter(({ kind }) => kind === "sentinel")
    .map((place) => lastValues(linesOf(place), `sentinel down-after-milliseconds ${name}`));
  return Math.max(...times.map(([ms]) => Number(ms) || defaultPeriods().defaultDownAfter));
}

/** Returns the first `requirepass` that a server's file has. */
export function storedPassword(places: readonly NodePlace[]): string | undefined {
  const [password] = places
    .filter(({ kind }) => kind === "server")
    .flatMap((place) => lastValues(linesOf(place), "requirepass")[0] || []);
  return password && fromByteText(password);
}

/** Without a `password`, the file keeps what it has. The empty one removes it. */
export function correctFile(
  place: NodePlace,
  primary: Address | undefined,
  password: string | undefined,
): void {
  const old = readEditedConfig(place);
  let lines = password === undefined ? old : withPassword(old, place, toByteText(password));
  if (place.kind === "server" && primary !== undefined) {
    const isPrimary = primary.host === place.host && primary.port === place.port;
    const values = isPrimary ? undefined : `${primary.host} ${primary.port}`;
    lines = withLine(lines, ["replicaof", "slaveof"], values);
  }
  if (lines.join("\n") !== old.join("\n")) writeConfig(place, lines);
}

function withPassword(old: string[], { kind }: NodePlace, password: string): string[] {
  const value = password === "" ? undefined : quote(password);
  const [before] = lastValues(old, "requirepass");
  const [user, login] =
    kind === "sentinel"
      ? [[`sentinel auth-user ${name}`], [`sentinel auth-pass ${name}`]]
      : [
          ["masteruser", "primaryuser"],
          ["masterauth", "primaryauth"],
        ];
  let lines = (before ?? "") === password ? old : withLine(old, ["requirepass"], value);
  // Whoever has set a user has set its password, too.
  if (user.every((start) => !lastValues(lines, start)[0])) lines = withLine(lines, login, value);
  // A rewritten file has the default user, whose line wins over `requirepass`.
  const rule = password === "" ? "nopass" : `#${passwordHash(password)}`;
  return lines.map((line) =>
    after(line, "user default")?.includes(rule) === false
      ? `${line.replace(/ (?:nopass|#[0-9a-f]{64})(?= |$)/g, "")} ${rule}`
      : line,
  );
}

/** Replaces the lines of a directive, which has these spellings, by one or none. */
function withLine(
  lines: readonly string[],
  spellings: readonly string[],
  values: string | undefined,
): string[] {
  const isOld = (line: string): boolean =>
    spellings.some((each) => after(line, each) !== undefined);
  const at = lines.findIndex(isOld);
  const others = lines.filter((line) => !isOld(line));
  if (values === undefined) return others;
  return others.toSpliced(at < 0 ? others.length : at, 0, `${spellings[0]} ${values}`);
}
