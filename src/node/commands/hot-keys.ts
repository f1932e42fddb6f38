/** HOTKEYS of Valkey 9.2. */
import { latin1 } from "../../base/bytes/bytes.ts";
import { array, bulk, bulkMap, integer, ok } from "../../base/redis/reply.ts";
import { container, type Handler } from "./host-call.ts";

export const hotKeysHandler: Handler = container({
  get: ({ node }) =>
    array(
      node.diagnostics.hotKeys.hottest().map(({ key, database, perSecond }) =>
        bulkMap([
          ["key", bulk(latin1(key))],
          ["db", integer(database)],
          ["qps", integer(perSecond)],
        ]),
      ),
    ),
  reset: ({ node }) => {
    node.diagnostics.hotKeys.reset();
    return ok;
  },
});
