/** Writes the server's pid file and sets its process title in `ps`, so that other programs can find the process. */

import { expandTitleTemplate } from "../config/title-template.ts";
import { lastingPath } from "../io/files/path.ts";
import { setProcessTitle, writePidFile } from "../io/process/process.ts";
import type { NodeModules } from "../node/modules.ts";

/** Redis's default pid file for a daemon. */
const defaultPidFile = "/var/run/redis.pid";

/** Writes the pid file if there should be one, and returns its path. */
export function writePid({ configuration, log }: NodeModules): (() => string) | undefined {
  const named = configuration.get("pidfile");
  if (named === "" && !configuration.get("daemonize")) return undefined;
  const path = lastingPath(named === "" ? defaultPidFile : named);
  const failure = writePidFile(path());
  if (failure !== undefined) log.warning(`Failed to write PID file: ${failure}`);
  return path;
}

export function setTitle({ configuration, system }: NodeModules): void {
  if (!configuration.get("set-proc-title")) return;
  const [address = "*"] = configuration.get("bind");
  const port = configuration.clientPort;
  const title = expandTitleTemplate(configuration.get("proc-title-template"), {
    title: process.argv0,
    "listen-addr":
      port === 0 ? configuration.get("unixsocket") : `${address.replace(/^-/, "")}:${port}`,
    "server-mode": configuration.mode === "standalone" ? "" : `[${configuration.mode}]`,
    port: configuration.text("port"),
    "tls-port": String(configuration.get("tls-port")),
    "config-file": system.configFile,
    unixsocket: configuration.get("unixsocket"),
  });
  if (title !== undefined) setProcessTitle(title);
}
