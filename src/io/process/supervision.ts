/**
 * `supervised`: reports the server's state to systemd or upstart. A unit with `Type=notify`, as on Debian, ends a
 * server that does not report that it is ready.
 */
import type { Logger } from "../../base/log.ts";
import { datagramSender } from "../net/datagram.ts";

export type Supervisor = "no" | "systemd" | "upstart";

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Returns the supervisor of this process. `mode` is the directive's value; the environment shows whether that
 * supervisor is present.
 */
export function findSupervisor(mode: string, environment: Environment): Supervisor {
  const isUpstart = environment["UPSTART_JOB"] !== undefined;
  const isSystemd = environment["NOTIFY_SOCKET"] !== undefined;
  if (isUpstart && (mode === "upstart" || mode === "auto")) return "upstart";
  return isSystemd && (mode === "systemd" || mode === "auto") ? "systemd" : "no";
}

export class Supervision {
  private constructor(
    readonly supervisor: Supervisor,
    private readonly log: Logger,
  ) {}

  /** Reports that the server is starting. For upstart the process stops here until it receives SIGCONT. */
  static begin(mode: string, log: Logger): Supervision {
    const supervision = new Supervision(findSupervisor(mode, process.env), log);
    if (supervision.supervisor === "systemd") {
      log.notice(
        "Supervised by systemd. Please make sure you set appropriate values for TimeoutStartSec and " +
          "TimeoutStopSec in your service unit.",
      );
      supervision.report("STATUS=Redis is loading...\n");
    } else if (supervision.supervisor === "upstart") {
      log.notice("Supervised by upstart, will stop to signal readiness.");
      process.kill(process.pid, "SIGSTOP");
    } else if (mode === "systemd") {
      log.warning("systemd supervision error: NOTIFY_SOCKET not found!");
    } else if (mode === "upstart") {
      log.warning("upstart supervision requested, but UPSTART_JOB not found!");
    }
    return supervision;
  }

  reportReady(): void {
    this.report("STATUS=Ready to accept connections\n");
    this.report("READY=1\n");
  }

  reportStopping(): void {
    this.report("STOPPING=1\n");
  }

  private report(message: string): void {
    if (this.supervisor !== "systemd") return;
    const path = process.env["NOTIFY_SOCKET"] ?? "";
    if (!datagramSender(path, { waits: true })(message)) {
      this.log.warning(`systemd supervision error: cannot write to NOTIFY_SOCKET ${path}`);
    }
  }
}
