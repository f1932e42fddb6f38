/** `atoll uplink`: sends streams and time series to a centre, until it is stopped. `src/uplink/` has the protocol. */
import { messageOf } from "../../base/attempt.ts";
import { compileHostCode } from "../../io/process/compiler-policy.ts";
import { unstartedUplink, uplinkReportMs } from "../../resp/uplink-info.ts";
import { writeText } from "../../terminal/visible.ts";
import { reportError } from "../shared/own-options.ts";
import { check } from "./check.ts";
import { Forwarder } from "./forwarder.ts";
import { passwordVariable, readUplinkOptions, type UplinkOptions } from "./options.ts";
import { Reporter } from "./reporter.ts";

const HELP = `usage: atoll uplink HOST:PORT rediss://CENTRE[:PORT][/DB] --keys PATTERN --prefix PREFIX

Sends the streams and time series of a server or a cluster to a centre: each entry once, in order,
also after the line or either end has failed. It runs until it is stopped. The centre is Redis,
Valkey or Atoll, single or a cluster. With redis:// there is no TLS.

  --keys PATTERN               which keys, such as 'readings:*'; repeat it for each pattern
  --prefix PREFIX              begins their names at the centre, such as plant7:
  --centre-user NAME           the site's user at the centre (default: default)
  --centre-password-file FILE  or the variable ${passwordVariable}
  --centre-cacert FILE         the centre's authority (default: those of the system)
  --centre-cert FILE, --centre-key FILE   if the centre asks for a certificate
  --rate BYTES                 send at most so much in a second, such as 20kb (default: no limit)
  --interval TIME              send new data this often (default 5s)
  --timeout TIME               connect again after so long without a reply (default 60s)
  --db N                       the site's database (default 0)
  --check                      only test the login at the centre, and that the user can write
  --progress                   print the state as lines of JSON, instead of telling the site's nodes
  -a PASSWORD, --user NAME, --secret-file FILE, --tls ...   log in at the site, as atoll cli does
`;

const endWithinMs = 1000;

/** Returns an exit code, or undefined while it runs. */
export async function uplink(argv: readonly string[]): Promise<number | undefined> {
  let options: UplinkOptions | "help";
  try {
    options = readUplinkOptions(argv);
    // Later, a bad file is only a reason to try again.
    for (const end of options === "help" ? [] : [options.site, options.centre])
      end.accessTo(end.address).tls.load();
  } catch (error) {
    if (argv.includes("--progress"))
      writeText(1, `${JSON.stringify(unstartedUplink(messageOf(error)))}\n`);
    return reportError("uplink", messageOf(error));
  }
  if (options === "help") {
    writeText(1, HELP);
    return 0;
  }
  if (options.isCheck) return check(options);
  run(options);
  return undefined;
}

function run(options: UplinkOptions): void {
  compileHostCode();
  // Data is worth more than its log, whose reader may have ended.
  process.stderr.on("error", () => undefined);
  const forwarder = new Forwarder(options);
  const reporter = new Reporter(forwarder, options);
  const everyMs = Math.min(options.intervalMs, uplinkReportMs / 3);
  // Between two rounds, the last one has mostly ended.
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
