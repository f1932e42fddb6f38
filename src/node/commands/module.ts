/** MODULE. Modules are native libraries for Redis's own process, so none can be loaded. Clients still ask for the list. */
import { emptyArray, error } from "../../base/reply.ts";
import { container, type Handler } from "./host-call.ts";

const cannotLoad = error("ERR Error loading the extension. Atoll cannot load Redis modules.");

export const moduleHandler: Handler = container({
  list: () => emptyArray,
  load: () => cannotLoad,
  loadex: () => cannotLoad,
  unload: () => error("ERR Error unloading module: no such module with that name"),
});
