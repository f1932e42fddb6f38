import { expect, test } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { Logger } from "../../../../src/base/log.ts";
import type { Engine } from "../../../../src/engine/engine.ts";
import { SystemClock } from "../../../../src/io/clock.ts";
import { loadLogSystem } from "../../../../src/io/process/log-system.ts";
import {
  DatasetLoader,
  type LoadOptions,
  type LoadOutcome,
} from "../../../../src/node/persistence/loader.ts";
import { Session, startEngines } from "../../../support/engine/harness.ts";

const [instance] = await startEngines();
const { engine } = instance!;
engine.setSetting(Setting.Journal, 1);

/** Loads a file in several turns. Returns the outcome, and the journal that the load has written. */
function load(
  bytes: Buffer,
  options: LoadOptions = {},
): { readonly outcome: LoadOutcome | undefined; readonly journal: string } {
  engine.flush(-1, false);
  engine.journal.clear();
  const turns: (() => void)[] = [];
  const loader = new DatasetLoader({
    ...modules(engine),
    soon: (action) => turns.push(action),
    libraries: { records: new Uint8Array(), replace: () => [], restore: () => undefined },
  });
  const source = {
    length: bytes.length,
    read: (at: number, max: number) => bytes.subarray(at, at + Math.min(max, 16)),
    close: () => undefined,
  };
  let outcome: LoadOutcome | undefined;
  const done = (result: LoadOutcome): void => {
    outcome = result;
  };
  loader.load(source, () => undefined, done, options);
  for (let turn = turns.shift(); turn !== undefined; turn = turns.shift()) turn();
  return { outcome, journal: Buffer.from(engine.journal.view()).toString("latin1") };
}

function modules(of: Engine) {
  const { localTime } = loadLogSystem();
  return {
    engine: of,
    clock: new SystemClock(),
    log: new Logger({ pid: 1 }, { nowMs: () => 0, localTime, write: () => undefined }),
    onJournal: () => undefined,
  };
}

/** Key `k` expired in 1970. */
const expired = "\xfe\0\xfc\x01\0\0\0\0\0\0\0\0\x01k\x01v";

test("the base of an append-only file keeps expired keys, and commands follow it", () => {
  const base = Buffer.from(`REDIS0010${expired}\xff\0\0\0\0\0\0\0\0`, "latin1");
  const commands = "*2\r\n$7\r\nPERSIST\r\n$1\r\nk\r\n".repeat(9);
  const file = Buffer.concat([base, Buffer.from(commands)]);

  const { outcome, journal } = load(file, { keepExpired: true });
  expect(outcome).toMatchObject({ ok: true, keys: 1, expired: 0, bytes: base.length });
  expect(journal).toBe("");
  expect(new Session(instance!, { nowMs: 1 }).call("PERSIST", "k")).toBe(1);

  const plain = load(file);
  expect(plain.outcome).toMatchObject({ ok: true, keys: 0, expired: 1, bytes: base.length });
  expect(plain.journal).toContain("DEL");
});

test("a damaged value is reported with its encoding and key", () => {
  const ziplist = "\x04\xff\xff\xff\xff";
  const { outcome } = load(Buffer.from(`REDIS0010\xfe\0\x0d\x01k${ziplist}\xff`, "latin1"));
  expect(outcome).toMatchObject({
    ok: false,
    detail: 'Hash ziplist integrity check failed (key "k", type 13, at byte 11)',
  });
});
