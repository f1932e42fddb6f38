import { afterAll, describe, expect, test } from "bun:test";
import { mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Secret } from "../../../src/secret/secret.ts";
import {
  fingerprints,
  parseSecrets,
  readSecrets,
  readSmallFile,
  SecretWatcher,
} from "../../../src/secret/secret-file.ts";

const [a, b, c] = ["a", "b", "c"].map((digit) => `atoll1-${`0123456${digit}`.repeat(8)}`);
const base64 = "q83vEjRWeJCrze8SNFZ4kKvN7xI0VniQq83vEjRWeJA=";
const printsOf = (...texts) => fingerprints(texts.map((text) => new Secret(text)));
const outcome = (read) => read?.problem ?? (read && fingerprints(read.secrets));
const utf16 = (text) => Buffer.from(text, "utf16le").toString("latin1");
const directory = mkdtempSync(join(tmpdir(), "atoll-secret-"));
afterAll(() => rmSync(directory, { recursive: true }));

test.each([
  ["no final line feed", `${a}\n${b}`],
  ["CRLF and a byte order mark", `\xef\xbb\xbf${a}\r\n${b}\r\n`],
  ["CR", `${a}\r${b}\r`],
  ["UTF-16", utf16(`\ufeff${a}\r\n${b}\r\n`)],
  ["zero bytes at its end", `${a}\n${b}\n\0\0\0`],
  ["blank lines, comments and spaces", `# old\n\n  ${a} \t\n${b}\xc2\xa0 # new\n\n`],
  ["quotes", `"${a}"\n'${b}' \n`],
  ["a secret appended to a line without an end", `${a}${b}\n`],
  ["a secret appended twice", `${a}\n${b}\n${b}\n`],
])("a file with %s has the same secrets", (_name, text) => {
  expect(outcome(parseSecrets(text))).toBe(printsOf(a, b));
});

test("a secret may come from another program", () => {
  expect(outcome(parseSecrets(`${base64}${a}\n`))).toBe(printsOf(base64, a));
});

test.each([
  ["", "has no secret"],
  [`${a}\n${utf16(`${b}\r\n`)}`, "line 2, as UTF-16 without a byte order mark"],
  [`# ${a}\n`, "has no secret"],
  ["\nhunter2\n", "fewer than 32 characters in line 2"],
  ["ab".repeat(30), "easy to guess"],
  [a.slice(0, -1), "cut off or changed"],
  [a.toUpperCase(), "cut off or changed"],
  [`secret: ${a}`, "more than one word"],
  [`${base64}\x80`, "other than printable ASCII"],
  [`${a}\n${b}\n${c}\n`, "has 3 secrets"],
])("bad file %# is refused without a quote", (text, cause) => {
  const problem = outcome(parseSecrets(text));
  expect(problem).toContain(cause);
  expect(problem).not.toMatch(/0123456|hunter2|abab|q83v/);
});

test("what is no readable file is refused with its name", () => {
  const large = join(directory, "large");
  writeFileSync(large, `${a}\n`.repeat(1000));
  expect(outcome(readSecrets(large))).toContain(`${large} is too large`);
  expect(outcome(readSecrets(directory))).toContain(`${directory} is a directory`);
  expect(outcome(readSecrets(join(directory, "none")))).toContain("none does not exist");
  expect(outcome(readSecrets(join(large, "below")))).toContain("cannot be read");
  expect(outcome(readSecrets("/dev/null"))).toContain("is not a regular file");
});

describe("the watcher", () => {
  function watch(name) {
    const path = join(directory, name);
    writeFileSync(path, a);
    const watcher = new SecretWatcher(path, readSecrets(path).secrets);
    const checks = () => [1, 2, 3, 4].flatMap(() => outcome(watcher.check()) ?? []);
    expect(checks()).toEqual([]);
    return { path, watcher, checks };
  }

  test("notices writes, renames and links that lead elsewhere", () => {
    const { path, checks } = watch("changing");
    writeFileSync(path, `${a}\n${b}`);
    expect(checks()).toEqual([printsOf(a, b)]);
    for (const text of [b, c]) {
      writeFileSync(`${path}.${text}`, text);
      symlinkSync(`${path}.${text}`, `${path}.link`);
      renameSync(`${path}.link`, path);
      expect(checks()).toEqual([printsOf(text)]);
    }
  });

  test("notices a new directory behind a link, as Kubernetes mounts secrets", () => {
    const { path, checks } = watch("mounted");
    const data = join(directory, "..data");
    rmSync(path);
    symlinkSync(join(data, "key"), path);
    for (const text of [b, c]) {
      const version = mkdtempSync(join(directory, "..version"));
      writeFileSync(join(version, "key"), text, { mode: 0o440 });
      symlinkSync(version, `${data}.new`);
      renameSync(`${data}.new`, data);
      expect(checks()).toEqual([printsOf(text)]);
    }
  });

  test("keeps the last good secrets, and reports each problem once", () => {
    const { path, watcher, checks } = watch("spoilt");
    writeFileSync(path, b.slice(0, 50));
    expect(checks()).toEqual([expect.stringContaining("cut off")]);
    rmSync(path);
    expect(checks()).toEqual([expect.stringContaining("does not exist")]);
    expect([fingerprints(watcher.secrets), watcher.isStale]).toEqual([printsOf(a), true]);
    writeFileSync(path, b);
    expect(checks()).toEqual([printsOf(b)]);
    expect(watcher.isStale).toBe(false);
  });

  test("does not report a file that is empty while it is written", () => {
    const { path, watcher, checks } = watch("rewritten");
    writeFileSync(path, "");
    expect(watcher.check()).toBeUndefined();
    writeFileSync(path, a);
    expect(checks()).toEqual([]);
  });
});

test("a password file keeps its bytes, but UTF-16 without a byte order mark is refused", () => {
  const path = join(directory, "password");
  writeFileSync(path, "a\0\xe4\xff", "latin1");
  expect(readSmallFile(path, "")).toBe("a\0\xe4\xff");
  writeFileSync(path, "pässword", "utf16le");
  expect(readSmallFile(path, "").problem).toContain("UTF-16 without a byte order mark");
});
