import { ClientFlag } from "../../../assembly/abi.ts";
import { Command } from "../../../assembly/command-ids.ts";
import { array, bulk, error, integer, ok, type ReplyValue } from "../../base/redis/reply.ts";
import { evictableLoad, forwarderPrefix } from "../clients/plain-client.ts";
import { container, type Handler, type HostCall, notAnInteger } from "./host-call.ts";

/** Handlers of EVAL, EVALSHA, their read-only variants, and SCRIPT. */
export const scriptingHandlers: ReadonlyMap<Command, Handler> = new Map<Command, Handler>([
  [Command.Eval, (call) => run(call, false)],
  [Command.Eval_Ro, (call) => run(call, true)],
  [Command.EvalSha, (call) => run(call, false)],
  [Command.EvalSha_Ro, (call) => run(call, true)],
  [Command.Script, scriptHandler()],
]);

/** Returns false for the commands of a primary or a file, which must be applied whatever they cost. */
export function isLimited(call: HostCall): boolean {
  return !call.hasFlag(ClientFlag.Primary) && !call.hasFlag(ClientFlag.Internal);
}

/** Reads the number of keys in argument 2. */
export function keyCountOf(call: HostCall): number | ReplyValue {
  const count = call.integer(2);
  if (count === undefined) return notAnInteger;
  if (count > call.count - 3) {
    return error("ERR Number of keys can't be greater than number of args");
  }
  return count < 0 ? error("ERR Number of keys can't be negative") : count;
}

function run(call: HostCall, readsOnly: boolean): ReplyValue {
  const { scripts, clock } = call.node;
  const keyCount = keyCountOf(call);
  if (typeof keyCount !== "number") return keyCount;
  const isText = call.id === Command.Eval || call.id === Command.Eval_Ro;
  const script = isText ? scripts.define(call.text(1)) : scripts.find(call.text(1));
  if (script === undefined) return error("NOSCRIPT No matching script. Please use EVAL.");
  if (!("name" in script)) return script;
  const { client, nowMs } = call;
  const startedMs = clock.monotonicMs();
  return scripts.run(script, scripts.begin({ client, keyCount, readsOnly, nowMs, startedMs }));
}

function scriptHandler(): Handler {
  return container({
    debug: (call) => {
      const mode = call.word(2);
      if (mode === "no") return ok;
      if (mode === "yes" || mode === "sync") return error("ERR The Lua debugger is not supported");
      return error("ERR Use SCRIPT DEBUG YES/SYNC/NO");
    },
    exists: (call) =>
      array(
        call
          .textsFrom(2)
          .map((name) => integer(call.node.scripts.find(name) === undefined ? 0 : 1)),
      ),
    flush: (call) => {
      const mode = call.count === 3 ? call.word(2) : "async";
      if (call.count > 3 || (mode !== "sync" && mode !== "async")) {
        return error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
      }
      call.node.scripts.flush();
      call.node.cluster?.setup?.onScriptsFlushed();
      return ok;
    },
    kill: (call) => call.node.scripts.kill(false) ?? ok,
    show: (call) => {
      const script = call.node.scripts.find(call.text(2));
      return script === undefined ? error("NOSCRIPT No matching script.") : bulk(script.text);
    },
    load: (call) => {
      const { scripts } = call.node;
      const text = call.text(2);
      const isKept =
        !call.client.name.startsWith(forwarderPrefix) || call.text(1) !== evictableLoad;
      if (isKept && isLimited(call) && !scripts.hasRoomToLoad(text)) {
        return error(
          `OOM Loaded scripts may take ${scripts.textBytesMax} bytes on this node. ` +
            "Remove them with SCRIPT FLUSH, and pass values as arguments.",
        );
      }
      const script = scripts.define(text, isKept);
      return "name" in script ? bulk(script.name) : script;
    },
  });
}
