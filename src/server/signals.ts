import type { Node } from "../node/node.ts";
import type { ShutdownRequest } from "../node/shutdown.ts";

/** Starts a shutdown in response to a signal, with the shutdown options configured for that signal. */
export function onSignal(node: Node, signal: "SIGTERM" | "SIGINT"): void {
  const { log, configuration } = node;
  if (signal === "SIGINT" && node.shutdown.isSignalled) {
    log.warning("You insist... exiting now.");
    process.exit(1);
  }
  log.warning(
    node.persistence.facts.loading
      ? "Received shutdown signal during loading, scheduling shutdown."
      : `Received ${signal} scheduling shutdown...`,
  );
  const flags =
    signal === "SIGTERM"
      ? configuration.get("shutdown-on-sigterm")
      : configuration.get("shutdown-on-sigint");
  const request: ShutdownRequest = {
    save: flags.includes("nosave") ? "nosave" : flags.includes("save") ? "save" : "default",
    now: flags.includes("now"),
    force: flags.includes("force"),
    safe: flags.includes("safe"),
    failover:
      flags.includes("failover") ||
      (signal === "SIGTERM" && configuration.get("cluster-failover-on-shutdown")),
  };
  node.shutdown.onSignal(request);
}
