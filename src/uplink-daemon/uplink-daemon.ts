/** Runs an uplink until the process gets a signal. This folder does the I/O for the protocol in `src/uplink/`. */
import { uplinkReportMs } from "../health/uplink.ts";
import { compileHostCode } from "../io/process/compiler-policy.ts";
import { Forwarder } from "./forwarder.ts";
import type { UplinkOptions } from "./options.ts";
import { Reporter } from "./reporter.ts";

const endWithinMs = 1000;

export function runUplink(options: UplinkOptions): void {
  compileHostCode();
  // Keep forwarding data even if the log cannot be written, for example because the process that reads it has exited.
  process.stderr.on("error", () => undefined);
  const forwarder = new Forwarder(options);
  const reporter = new Reporter(forwarder, options);
  const everyMs = Math.min(options.intervalMs, uplinkReportMs / 3);
  // Offset the status checks so that they fall between polling rounds, when the previous round has usually finished.
  setTimeout(
    () => {
      reporter.check();
      setInterval(() => reporter.check(), everyMs);
    },
    Math.min(everyMs / 2, 1000),
  );
  for (const signal of ["SIGTERM", "SIGINT"]) {
    process.on(signal, () => {
      void Promise.race([reporter.tellEnd(), Bun.sleep(endWithinMs)]).then(() => process.exit(0));
    });
  }
  forwarder.start();
}
