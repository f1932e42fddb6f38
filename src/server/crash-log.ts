/** Writes the crash report to the log before an exception or SIGABRT ends the process. */

import { shortageNote } from "../io/wasm/start-engine.ts";
import type { BareNode } from "../node/bare-node.ts";
import { crashReport } from "../node/crash-report.ts";
import type { Section } from "../node/info/sections.ts";

/** The runtime's default of 10 would end within the engine. */
const stackFramesMax = 50;

export function logCrashes<Parts extends BareNode>(
  node: Parts,
  sections: readonly Section<Parts>[],
): void {
  Error.stackTraceLimit = stackFramesMax;
  // The runtime's own format shows the engine's functions as "unknown". This one has their numbers.
  Error.prepareStackTrace = (error, frames) => [error, ...frames].join("\n    at ");
  const report = (reason: unknown): void => {
    for (const line of crashReport(node, sections, reason)) node.log.warning(line);
    const shortage = shortageNote(reason);
    if (shortage !== undefined) node.log.warning(shortage);
  };
  // These run before the program's own last handler, which ends the process.
  process.prependListener("uncaughtException", report);
  process.prependListener("unhandledRejection", report);
  process.on("SIGABRT", () => {
    report("Received SIGABRT");
    node.system.abort();
  });
}
