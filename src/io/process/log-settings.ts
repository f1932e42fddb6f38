/** Applies the logging directives: level, formats, redaction of user data, and forwarding to syslog. */

import type { Logger, LogLevel } from "../../base/log.ts";
import { logText } from "../../base/text/printable.ts";
import type { Configuration } from "../../config/configuration.ts";
import { datagramSender } from "../net/datagram.ts";

/** The numbers of RFC 3164, 4.1.1. */
const severities: Readonly<Record<LogLevel, number>> = {
  debug: 7,
  verbose: 6,
  notice: 5,
  warning: 4,
};
const userFacility = 1;
const firstLocalFacility = 16;

/** Applies them now and after each CONFIG SET. Call it before the first line is written. */
export function configureLog(
  log: Logger,
  configuration: Configuration,
  syslogPath = "/dev/log",
): void {
  const apply = (): undefined => {
    log.level = configuration.get("loglevel");
    log.format = configuration.get("log-format");
    log.timeFormat = configuration.get("log-timestamp-format");
    log.hidesUserData = configuration.get("hide-user-data-from-log");
  };
  apply();
  configuration.onChange(
    ["loglevel", "log-format", "log-timestamp-format", "hide-user-data-from-log"],
    apply,
  );
  if (configuration.get("syslog-enabled")) copyToSyslog(log, configuration, syslogPath);
}

/**
 * The C library's `syslog` would stop the server while the service does not read. Here such lines are dropped. The
 * service adds the time.
 */
function copyToSyslog(log: Logger, configuration: Configuration, path: string): void {
  const send = datagramSender(path, { waits: false });
  const name = configuration.get("syslog-facility");
  const facility = name === "user" ? userFacility : firstLocalFacility + Number(name.at(-1));
  const tag = `${logText(configuration.get("syslog-ident"))}[${process.pid}]`;
  let hasWarned = false;
  log.copyTo = (level, text) => {
    if (send(`<${8 * facility + severities[level]}>${tag}: ${text}`) || hasWarned) return;
    hasWarned = true;
    log.warning(
      `Cannot write to ${path}: log lines will be missing from syslog until it accepts them again.`,
    );
  };
}
