import { expect, test } from "bun:test";
import { boxRows, wordsOf } from "../../../src/box/option-table.ts";
import { reservation } from "../../../src/box/settings.ts";
import { upTable } from "../../../src/cli/up/option-values.ts";
import { parseUpArguments } from "../../../src/cli/up/options.ts";

const required = "--join a,b:7100,c --secret-file /site.key";
const samples = [
  required,
  `${required} --shards 1 --replicas 2 --durable --port 8000 --node-timeout 900`,
  `${required} --replicas 0 --dashboard-port 0 --bind ::1 --witness --require-tls --probe-port 80`,
  `${required} --plain-port 6379 --sentinel-port 26379 --sentinel-name shop --loopback-user app`,
  `${required} --plain-socket /a.sock --socket-permissions 600 --socket-group www --socket-user web`,
];

const stored = (line: string) => wordsOf(parseUpArguments(line.split(" ")).options).join(" ");

test.each(samples)("%s is stored as it was given", (line) => {
  expect(stored(line)).toBe(line);
  expect(stored(`${line} --dir other --detach -- --requirepass secret`)).toBe(line);
});

test("the samples have every option of atoll up that a box must store", () => {
  const words = samples.join(" ").split(" ");
  const missing = Object.keys(upTable.options).filter((name) => !words.includes(`--${name}`));
  expect(missing).toEqual(["dir", "detach", "sentinel", "nodes", "host", "tls", "verbose"]);
});

test("every option that adds a port says how it is checked", () => {
  const silent = boxRows.filter(([, row]) => row.placeholder === "PORT" && !row.ports);
  expect(silent.map(([name]) => name)).toEqual(["port"]);
});

test("a directive that an option replaces is refused with the name of that option", () => {
  for (const [name, { directive }] of boxRows.filter(([, row]) => row.directive))
    expect(reservation(directive.name)).toContain(`--${name} of atoll up`);
});
