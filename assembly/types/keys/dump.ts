/** DUMP. Behaviour: Redis 7.0 cluster.c. */
import { Family } from "../../abi";
import { Arg, Settings, Streams, slot } from "../../base/frame";
import { currentDatabase, lookupRead } from "../../keyspace/keyspace";
import { replyBulk, replyNull, replyOutOfMemory } from "../../protocol/reply";
import { writePayload } from "../../rdb/payload";
import { RdbWriter } from "../../rdb/writer";
import { Setting } from "../../settings";

export function dump(): void {
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    replyNull();
    return;
  }
  const output = Streams.output;
  writePayload(e, <Family>Settings.value(Setting.FileFamily));
  if (RdbWriter.failed) replyOutOfMemory();
  else replyBulk(output.base, <u32>output.length);
  output.clear();
}
