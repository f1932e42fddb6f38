import { Command } from "../../../assembly/command-ids.ts";
import { error, ok, type ReplyValue, simple } from "../../base/redis/reply.ts";
import type { RewriteStart } from "../persistence/aof-rewriter.ts";
import type { AppendOnly } from "../persistence/append-only.ts";
import type { Persistence } from "../persistence/persistence.ts";
import { type Handler, type HostCall, syntaxError } from "./host-call.ts";

/** SAVE, BGSAVE and BGREWRITEAOF. */
export function persistenceHandlers(
  persistence: Persistence,
  appendOnly: AppendOnly,
): ReadonlyMap<Command, Handler> {
  return new Map<Command, Handler>([
    [Command.BgRewriteAof, (call) => rewriteReplies[appendOnly.rewriter.start(call.insideExec)]],
    [Command.Save, () => save(persistence)],
    [Command.BgSave, (call) => backgroundSave(persistence, call)],
  ]);
}

function save(persistence: Persistence): ReplyValue {
  switch (persistence.saveNow()) {
    case "busy":
      return busy;
    case "failed":
      return error("ERR");
    case undefined:
      return ok;
  }
}

function backgroundSave(persistence: Persistence, call: HostCall): ReplyValue {
  const option = call.word(1);
  const known = call.count === 1 || option === "schedule" || option === "cancel";
  if (call.count > 2 || !known) return syntaxError;
  if (option === "cancel") return cancelReplies[persistence.cancelSave() ?? "none"];
  const { obstacle } = persistence;
  if (obstacle === "save") return busy;
  // A file must not contain a part of a transaction.
  if (call.insideExec || (obstacle === "rewrite" && option === "schedule")) {
    persistence.scheduleSave();
    return simple("Background saving scheduled");
  }
  if (obstacle === "rewrite") return otherSnapshot;
  switch (persistence.saveInBackground()) {
    case "busy":
      return busy;
    case "failed":
      return error("ERR");
    case undefined:
      return simple("Background saving started");
  }
}

const rewriteReplies: Readonly<Record<RewriteStart, ReplyValue>> = {
  started: simple("Background append only file rewriting started"),
  scheduled: simple("Background append only file rewriting scheduled"),
  busy: error("ERR Background append only file rewriting already in progress"),
  failed: error(
    "ERR Can't execute an AOF background rewriting. Please check the server logs for more information.",
  ),
};

const cancelReplies: Readonly<Record<"running" | "scheduled" | "none", ReplyValue>> = {
  running: simple("Background saving cancelled"),
  scheduled: simple("Scheduled background saving cancelled"),
  none: error("ERR Background saving is currently not in progress or scheduled"),
};

const otherSnapshot = error(
  "ERR Another child process is active (AOF?): can't BGSAVE right now. " +
    "Use BGSAVE SCHEDULE in order to schedule a BGSAVE whenever possible.",
);

const busy = error("ERR Background save already in progress");
