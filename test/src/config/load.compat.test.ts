/**
 * Compares the result of loading unusual and random configuration files with redis-server's, word for word. A failure
 * prints the seed and the file. Byte order marks, zero bytes and directories differ on purpose: see saved-files.test.ts.
 */

import { afterAll, describe, expect } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addedDirectives } from "../../../build/reference/directive-origins.ts";
import { Prng } from "../../../src/base/prng.ts";
import { atollVersion } from "../../../src/base/version.ts";
import { CommandTable } from "../../../src/commands/table.ts";
import { Configuration } from "../../../src/config/configuration.ts";
import { directiveEntries, findDirective } from "../../../src/config/directives.ts";
import { loadConfiguration } from "../../../src/config/load.ts";
import { configEnvironment } from "../../../src/io/files/disk.ts";
import { seedOr } from "../../support/run/seed.ts";
import { requireTool, testWithTools } from "../../support/servers/oracle.ts";
import { withLaterValues } from "./directives/later-versions.ts";
import { redisFailureText } from "./fake-environment.ts";

const cases = Number(process.env["ATOLL_CONFIG_CASES"] ?? 40);
const seed = seedOr(14);

const home = process.cwd();
const directory = mkdtempSync(join(tmpdir(), "atoll-load-"));
afterAll(() => {
  process.chdir(home);
  rmSync(directory, { recursive: true });
});

/** Creates the files that a configuration may include. */
function fill(): void {
  mkdirSync(join(directory, "conf.d"), { recursive: true });
  writeFileSync(join(directory, "conf.d/a.conf"), "maxclients 20\n");
  writeFileSync(join(directory, "conf.d/.hidden.conf"), "no-such-thing 1\n");
  writeFileSync(join(directory, "conf.d/b.conf"), "hz 20\r\n\r\nsave 1 1");
  writeFileSync(join(directory, "bad.conf"), "hz 20\n\nhz x\n");
  writeFileSync(join(directory, "binary"), Buffer.from([1, 255, 10, 34, 10]));
}

/** Valid and nearly valid values for each kind of directive. */
const wordsByKind: Readonly<Record<string, readonly string[]>> = {
  boolean: ["yes", "no", "YES", "'no'"],
  integer: '1 0 2 100 007 +5 " 7" 1.5 0x10 -1 99999999999 "1" 50'.split(" "),
  memory: "1 1k 1KB 5mb 1gb 1tb kb 18446744073709551616 64 4096 2mb".split(" "),
  "memory-or-percent": "50% 101% -5% 1gb 0 100% 9223372036854775808".split(" "),
  octal: ["777", "888", "0700", "1000"],
  string: [
    "a",
    "a/b",
    '"a b"',
    '""',
    "''",
    "'a\\'b'",
    '"\\x41\\xff\\x00b"',
    "caf\xc3\xa9",
    "\xe9\xa0",
  ],
  addresses: ["*", "::1", "127.0.0.1", "-192.0.2.1", '""', '"* -::*"'],
  "save-points": ["900", "1", "0", "60", '"3600 1"', '""', "-1", "1x"],
  "buffer-limits": ["normal", "slave", "REPLICA", "pubsub", "0", "1mb", "60", "-1"],
  "oom-scores": ["0", "200", "-2000", "2001"],
  "primary-address": ["no", "one", "127.0.0.1", "6379", "65536", "0"],
  percentiles: ["50", "99.9", "100", "100.1", ".5", "1e1", '""', "nan", "inf", "-0"],
  "exit-modifiers": ["save", "nosave", "now", "force", "default", "SAVE"],
  "event-classes": ["KEA", "Kx", "AKE", '""', "KEg$lshzxetdmn", "Q"],
  include: [
    ...["conf.d/*.conf", "conf.d/?.conf", "conf.d/[!a]*.conf", "conf.d/a.conf"],
    ...["none/*.conf", "[", "*/*", "{conf.d,x}/*", '""'],
    ...["bad.conf", "binary", "missing.conf", "/dev/null"],
  ],
  "rename-command": ["get", "GET", "set", "fetch", '""', "config", "hgetall"],
  sentinel: ["monitor", "a"],
  odd: ['"open', "'open", '"a"b', 'a"b"', "\\", "#", "\x0b", '"\\xg1"', '"\\"'],
};
const wordCounts: Readonly<Record<string, number>> = {
  "save-points": 2,
  "buffer-limits": 4,
  "oom-scores": 3,
  "primary-address": 2,
  percentiles: 2,
  "rename-command": 2,
};
const fileOnly = [
  "include",
  "rename-command",
  "sentinel",
  "a.b",
  "list-max-ziplist-value",
  "unknown",
];
/** Directives that would stop the comparison, create files with random names, or are stricter than Redis on purpose. */
const left = new Set([
  ...addedDirectives,
  "activedefrag",
  "cluster-announce-ip",
  "replica-announce-ip",
  "dir",
  "daemonize",
  "supervised",
  "logfile",
  "port",
  "unixsocket",
  "tls-port",
]);
const names = [...directiveEntries.keys()].filter((name) => !left.has(name));

const words = Object.values(wordsByKind).flat();

function randomLine(random: Prng): string {
  const pick = <Item>(list: readonly Item[]): Item => list[random.below(list.length)] as Item;
  const odd = random.below(5) === 0;
  const name = random.below(5) === 0 ? pick(fileOnly) : pick(names);
  const entry = findDirective(name);
  const fitting = wordsByKind[entry?.directive.kind ?? name] ?? words;
  const blank = odd ? pick(["\t", "  ", "\x0b", "\xa0"]) : " ";
  const count = odd ? random.below(5) : (wordCounts[entry?.directive.kind ?? name] ?? 1);
  const values = Array.from({ length: count }, () => pick(odd ? words : fitting));
  const ending = odd ? pick([" ", "\r", "\x0b", "\xa0", " \t"]) : "";
  return [name, ...values].join(blank) + ending;
}

function atollVerdict(file: string): string {
  process.chdir(directory);
  const commands = new CommandTable();
  const environment = configEnvironment((name) => commands.lookup(name) !== undefined);
  const configuration = new Configuration({ directory }, { environment });
  const failure = loadConfiguration(configuration, { path: file, options });
  process.chdir(home);
  if (failure === undefined) return "accepted";
  const { sink, text } = redisFailureText(failure);
  return sink === "stderr" ? text : `log: ${text}\n`;
}

/** Makes redis-server exit after it has read everything. */
const options = 'port 0\nunixsocket ""\ntls-port 0';

function redisVerdict(file: string): string {
  const child = Bun.spawnSync(
    [requireTool("redis-server"), file, "--port", "0", "--unixsocket", "", "--tls-port", "0"],
    { cwd: directory, timeout: 10_000 },
  );
  const errors = child.stderr.toString("latin1");
  if (errors !== "")
    return withLaterValues(errors).replace(
      /ERROR \(Redis [\d.]+\)/,
      `ERROR (Atoll ${atollVersion})`,
    );
  const log = /# (Fatal error, .*\n)/.exec(child.stdout.toString("latin1"))?.[1];
  return log === undefined ? "accepted" : `log: ${log}`;
}

/** Each file ends with an error, whose text shows what was read before. */
const oddFiles: Readonly<Record<string, string>> = {
  "carriage returns": "hz 20\r\nbad x\r\n",
  "a long line": `requirepass ${"a".repeat(100_000)}\nbad\n`,
  "a long line of blanks": `${" \t".repeat(100_000)}\nbad\n`,
  "an open quote": 'hz 20\nbind "\\',
  "a pattern without files": "include /missing/*.conf\nbad\n",
  "an empty path": 'include ""\n',
  "an empty directory name": 'dir ""\n',
  "a directory for a log file": "logfile conf.d\n",
  "an infinite percentile": "latency-tracking-info-percentiles inf\n",
};

describe("odd configuration files", () => {
  for (const [name, text] of Object.entries(oddFiles)) {
    testWithTools(["redis-server"], name, () => {
      fill();
      const file = join(directory, "redis.conf");
      writeFileSync(file, Buffer.from(text, "latin1"));
      const verdict = atollVerdict(file);
      expect(verdict).not.toBe("accepted");
      expect(verdict).toBe(redisVerdict(file));
    });
  }
});

describe("random configuration files", () => {
  testWithTools(["redis-server"], `${cases} files (ATOLL_SEED=${seed})`, () => {
    fill();
    const random = new Prng(seed);
    const file = join(directory, "redis.conf");
    const differences: unknown[] = [];
    for (let i = 0; i < cases; i++) {
      const lines = Array.from({ length: 1 + random.below(4) }, () => randomLine(random));
      const text = lines.join("\n");
      writeFileSync(file, Buffer.from(text, "latin1"));
      const atoll = atollVerdict(file);
      const redis = redisVerdict(file);
      if (atoll !== redis) differences.push({ text, atoll, redis });
    }
    expect({ seed, differences }).toEqual({ seed, differences: [] });
  });
});
