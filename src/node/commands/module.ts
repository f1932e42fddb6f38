/** MODULE. Modules are native libraries for Redis's own process, so none can be loaded. The built-in JSON is listed as one. */
import {
  array,
  bulk,
  bulkMap,
  emptyArray,
  error,
  integer,
  type ReplyValue,
} from "../../base/reply.ts";
import { jsonModule } from "../../commands/json.ts";
import type { Configuration } from "../../config/configuration.ts";
import { announcesJson } from "../../config/reported-version.ts";
import { container, type Handler } from "./host-call.ts";

const cannotLoad = error("ERR Error loading the extension. Atoll cannot load Redis modules.");

export function moduleList(configuration: Configuration): ReplyValue {
  if (!announcesJson(configuration)) return emptyArray;
  const json = bulkMap([
    ["name", bulk(jsonModule.name)],
    ["ver", integer(jsonModule.version)],
    ["path", bulk("")],
    ["args", emptyArray],
  ]);
  return array([json]);
}

export const moduleHandler: Handler = container({
  list: (call) => moduleList(call.node.configuration),
  load: () => cannotLoad,
  loadex: () => cannotLoad,
  unload: (call) => {
    const isListed = announcesJson(call.node.configuration) && call.text(2) === jsonModule.name;
    const cause = isListed
      ? "the module exports one or more module-side data types, can't unload"
      : "no such module with that name";
    return error(`ERR Error unloading module: ${cause}`);
  },
});
