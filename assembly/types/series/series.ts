/** The commands on time series. Behaviour: the documentation of Redis 8.8. */

import { ClientFlag } from "../../abi";
import { clientFlags } from "../../base/frame";
import { Command } from "../../command-ids";
import { replyOk } from "../../protocol/reply";
import { add, del, incrBy, mAdd } from "./add";
import { alter, create } from "./create";
import { get, info } from "./inspect";
import { LateBuckets } from "./late-buckets";
import { listMarks, mark } from "./marks";
import { QueryKind } from "./query";
import { createRule, deleteRule } from "./rules";
import { search } from "./search";

/** `mayRead` says whether the client may read a key that the command does not name. */
export function runSeries(id: u32, mayRead: (key: usize, length: u32) => bool): void {
  switch (id) {
    case Command.TsAdd:
      add();
      return endAdding();
    case Command.TsMAdd:
      mAdd();
      return endAdding();
    case Command.TsIncrBy:
    case Command.TsDecrBy:
      incrBy(id == Command.TsDecrBy);
      return endAdding();
    case Command.TsDel:
      del();
      return;
    case Command.TsCreate:
      return create();
    case Command.TsAlter:
      return alter();
    case Command.TsCreateRule:
      createRule();
      return;
    case Command.TsDeleteRule:
      deleteRule();
      return;
    case Command.TsGet:
      return get();
    case Command.TsInfo:
      return info();
    case Command.TsMark:
      return mark();
    case Command.TsMarks:
      return listMarks();
    case Command.TsRange:
    case Command.TsRevRange:
      return search(QueryKind.Range, id == Command.TsRevRange, mayRead);
    case Command.TsMRange:
    case Command.TsMRevRange:
      return search(QueryKind.MRange, id == Command.TsMRevRange, mayRead);
    case Command.TsMGet:
      return search(QueryKind.MGet, false, mayRead);
    case Command.TsQueryIndex:
      return search(QueryKind.Index, false, mayRead);
    case Command.TimeSeriesRefreshCluster:
      return replyOk();
    default:
      unreachable();
  }
}

/** In a transaction or a script, the next command may add more late samples to the same buckets. */
function endAdding(): void {
  if ((clientFlags & ClientFlag.Executing) == 0) LateBuckets.settle();
}
