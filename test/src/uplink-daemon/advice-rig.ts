/**
 * One site and one centre for all tests of a file that follow an uplink's advice. Each test must leave other data
 * alone.
 */
import { afterAll, afterEach, beforeAll, beforeEach, expect } from "bun:test";
import { uplinkWords } from "../../../src/box/share/box-settings.ts";
import { splitArguments } from "../../../src/config/quoting.ts";
import { explanationText } from "../../../src/health/uplink-text.ts";
import { runProgram } from "../../support/run/programs.ts";
import { atollCommand, until } from "../../support/servers/server.ts";
import { PREFIX, type TestUplink } from "../../support/tools/uplink.ts";
import { type End, endAll, ends, startPair, startUplink } from "./tool-rig.ts";

export let site: End;
export let centre: End;
export let uplink: TestUplink;

export function usePair() {
  let serverEnds: typeof ends;
  beforeAll(async () => {
    ({ site, centre } = await startPair({}, { args: ["--save", "", "--appendonly", "yes"] }));
    serverEnds = ends.splice(0);
  });
  beforeEach(async () => {
    for (const { call } of [site, centre]) {
      await call("ACL", "SETUSER", "default", "+@all");
      await call("CONFIG", "SET", "maxmemory", 0, "maxmemory-policy", "noeviction");
      await call("FLUSHALL");
      await call("XADD", "other", 1, "v", 1);
    }
  });
  afterEach(async () => {
    await endAll();
    for (const end of [site, centre]) expect(await idsAt(end, "other")).toEqual(["1-0"]);
  });
  afterAll(() => Promise.all(serverEnds.map((end) => end())));
}

/** Stops the previous uplink first. */
export async function runUplink(args: string[] = [], from = site) {
  await uplink?.kill();
  // An outbox waits for the centre's disk for at most half of the timeout.
  const patience = args.some((arg) => arg.startsWith("--outbox")) ? ["--timeout=20s"] : [];
  uplink = startUplink(from, centre.url, ...patience, ...args);
}

/** Waits for this cause, and returns what the status then says. */
export async function untilCause(code: string) {
  let text: string;
  const isFound = () => {
    text = uplink.status && explanationText(uplink.status);
    return uplink.status?.causes[0]?.code === code;
  };
  await until(isFound, undefined, () => `${code}: ${text}\n${uplink.log}`);
  return text;
}

export const untilWell = () => uplink.untilReported({ state: "current", reason: "", waiting: 0 });

/** Runs commands as if they were typed at the prompt of `atoll cli`, and returns the last reply. */
export async function typeAt(end: End, lines: string[]) {
  const commands = lines.map((line) =>
    splitArguments(line).map((word) => Buffer.from(word, "latin1")),
  );
  return (await end.client.pipeline(commands)).at(-1);
}

export function grant(end: End, [rights]: string[]) {
  return end.call("ACL", "SETUSER", "default", ...rights.split(" "));
}

/** Runs a job in a shell, with the uplink's arguments, and confirms it. */
export async function runJob([line]: string[]) {
  const prefix = line.includes("--prefix") ? "" : `--prefix ${PREFIX}`;
  const script = `${line.replace(/^atoll/, '"$@"')} 127.0.0.1:${site.port} ${centre.url} --keys 'r:*' ${prefix} --yes`;
  expect(await runProgram(["bash", "-c", script, "bash", ...atollCommand()])).toMatchObject({
    code: 0,
    errors: "",
  });
}

/** Returns the advised option with a value, and checks that a box makes the same of the advised directive. */
export function withValue([option, directive]: string[], value: string) {
  const settings = new Map([
    ["uplink-target", centre.url],
    [directive, value],
  ]);
  expect(uplinkWords(settings)).toContain(`${option}=${value}`);
  return `${option}=${value}`;
}

export async function idsAt(end: End, key: string) {
  return (await end.call("XRANGE", key, "-", "+")).map(([id]) => id);
}
