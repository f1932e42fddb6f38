import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Logger } from "../../../../src/base/log.ts";
import { loadConfiguration } from "../../../../src/config/load.ts";
import { configureLog } from "../../../../src/io/process/log-settings.ts";
import { loadLogSystem } from "../../../../src/io/process/log-system.ts";
import { DatagramSocket } from "../../../support/clients/datagram-socket.ts";
import { newConfiguration } from "../../config/fake-environment.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-syslog-"));
afterAll(() => rmSync(directory, { recursive: true }));

function logWith(options: string, path: string): { log: Logger; lines: string[] } {
  const configuration = newConfiguration();
  expect(loadConfiguration(configuration, { options })).toBeUndefined();
  const lines: string[] = [];
  const { localTime } = loadLogSystem();
  const log = new Logger({ pid: 1 }, { nowMs: () => 0, localTime, write: (it) => lines.push(it) });
  configureLog(log, configuration, path);
  return { log, lines };
}

test("syslog gets the lines of the log with facility, severity and name", () => {
  const path = join(directory, "reading");
  const service = new DatagramSocket(path);
  logWith("syslog-enabled no", path).log.warning("not sent");
  const { log } = logWith("syslog-enabled yes\nsyslog-facility local3\nsyslog-ident shop", path);
  log.verbose("below the level");
  log.warning("a\nb");
  logWith("syslog-enabled yes\nsyslog-facility user", path).log.notice("c");
  expect(service.received()).toBe(`<156>shop[${process.pid}]: a\\nb<13>redis[${process.pid}]: c`);
  service.close();
});

test("a syslog that is missing or does not read costs one warning, and is used when it is back", () => {
  const path = join(directory, "late");
  const { log, lines } = logWith("syslog-enabled yes", path);
  log.notice("first");
  const service = new DatagramSocket(path);
  for (let count = 0; count < 2000; count++) log.notice("many");
  expect(lines.filter((line) => line.includes("Cannot write to"))).toHaveLength(1);
  expect(lines).toHaveLength(2002);
  service.received();
  log.notice("last");
  expect(service.received()).toEndWith("last");
  service.close();
});
