/**
 * The MODULE command. Redis modules are native libraries for Redis's own process, so Atoll cannot load any. MODULE LIST
 * shows the modules whose data types are built in.
 */

import { builtInModules, moduleVersion } from "../../base/redis/built-in-modules.ts";
import {
  array,
  bulk,
  bulkMap,
  emptyArray,
  error,
  integer,
  KeptReply,
  type ReplyValue,
} from "../../base/redis/reply.ts";
import type { Configuration } from "../../config/configuration.ts";
import { announcedModules } from "../../config/reported-version.ts";
import { container, type Handler } from "./host-call.ts";

const cannotLoad = error("ERR Error loading the extension. Atoll cannot load Redis modules.");

export function moduleList(configuration: Configuration): ReplyValue {
  return announcedModules(configuration).length === 0 ? emptyArray : allModules;
}

/** Each reply to HELLO contains this list. */
const allModules = new KeptReply(() => {
  const modules = builtInModules.map(({ name }) =>
    bulkMap([
      ["name", bulk(name)],
      ["ver", integer(moduleVersion)],
      ["path", bulk("")],
      ["args", emptyArray],
    ]),
  );
  return array(modules);
});

export const moduleHandler: Handler = container({
  list: (call) => moduleList(call.node.configuration),
  load: () => cannotLoad,
  loadex: () => cannotLoad,
  unload: (call) => {
    const isListed = announcedModules(call.node.configuration).some(
      ({ name }) => name === call.text(2),
    );
    const cause = isListed
      ? "the module exports one or more module-side data types, can't unload"
      : "no such module with that name";
    return error(`ERR Error unloading module: ${cause}`);
  },
});
