/**
 * Runs `atoll cluster` as a child process for the dashboard, with this node's TLS settings. When the node shuts down,
 * it stops that process first.
 */
import { fromByteText } from "../base/bytes/bytes.ts";
import { jobShutdownMsMax } from "../base/limits.ts";
import type { Configuration } from "../config/configuration.ts";
import type { StartTool } from "../http/context.ts";
import { absolutePath } from "../io/files/path.ts";
import { startOwnTool } from "../io/process/own-tool.ts";
import type { Node } from "../node/node.ts";

export function clusterTool({ configuration, shutdown, system }: Node): StartTool {
  return (start) => {
    if (shutdown.isWaiting) throw new Error("this node is shutting down");
    const { words, input } = tlsOptions(configuration);
    const tool = startOwnTool({
      ...start,
      words: ["cluster", ...start.words, ...words],
      input: start.input + input,
    });
    shutdown.endWork = (onEnd) => {
      tool.signal("SIGTERM");
      system.after(jobShutdownMsMax, () => tool.signal("SIGKILL"));
      void ended.then(onEnd);
    };
    const ended = tool.ended.finally(() => {
      shutdown.endWork = undefined;
    });
    return { ...tool, ended };
  };
}

/** The tool reads the password of its key from its input, after that of its user. */
function tlsOptions(configuration: Configuration): { words: string[]; input: string } {
  if (configuration.get("cluster-secret-tls") === "yes") {
    const file = fromByteText(absolutePath(configuration.get("cluster-bus-secret-file")));
    return { words: ["--trust-secret", file], input: "" };
  }
  if (!configuration.get("tls-cluster")) return { words: [], input: "" };
  const hasClientKey =
    configuration.get("tls-client-cert-file") !== "" &&
    configuration.get("tls-client-key-file") !== "";
  const side = hasClientKey ? "tls-client" : "tls";
  const path = (file: string): string => file && absolutePath(file);
  const values = {
    "--cert": path(configuration.get(`${side}-cert-file`)),
    "--key": path(configuration.get(`${side}-key-file`)),
    "--cacert": path(configuration.get("tls-ca-cert-file")),
    "--cacertdir": path(configuration.get("tls-ca-cert-dir")),
    "--tls-protocols": configuration.get("tls-protocols"),
    "--tls-ciphers": configuration.get("tls-ciphers"),
    "--tls-ciphersuites": configuration.get("tls-ciphersuites"),
    "--peer-name": configuration.get("tls-expected-peer-name"),
  };
  const given = Object.entries(values).filter(([, value]) => value !== "");
  return {
    words: ["--tls", ...given.flat().map(fromByteText)],
    input: `${configuration.get(`${side}-key-file-pass`)}\n`,
  };
}
