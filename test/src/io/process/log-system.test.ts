import { expect, test } from "bun:test";
import { join } from "node:path";

const source = join(import.meta.dir, "../../../../src/io/process/log-system.ts");

/** Midnights, ends of years and the hours around changes to summer time, in whole seconds. */
const times = [
  0, 951782399, 1711846799, 1711846800, 1729990799, 1729990800, 1798761599, 4102444800,
];

const script = `
  const { loadLogSystem } = await import(${JSON.stringify(source)});
  const { localTime } = loadLogSystem();
  for (const seconds of ${JSON.stringify(times)}) {
    const date = new Date(seconds * 1000);
    const { year, month, day, hours, minutes, seconds: second } = localTime(seconds * 1000 + 999);
    const expected = [date.getFullYear(), date.getMonth(), date.getDate(), date.getHours(),
      date.getMinutes(), date.getSeconds()];
    console.log(String([year, month, day, hours, minutes, second]) === String(expected));
  }`;

test.each(["UTC", "Europe/London", "Asia/Kolkata", "America/St_Johns"])(
  "the log has the time of the machine's zone: %s",
  (zone) => {
    const child = Bun.spawnSync([process.execPath, "-e", script], {
      env: { ...process.env, TZ: zone },
      stderr: "inherit",
    });
    expect(child.stdout.toString().trim().split("\n")).toEqual(times.map(() => "true"));
  },
);
