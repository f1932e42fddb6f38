/**
 * Dispatches the JSON commands, which follow the documentation of Redis 8.8. Writes are propagated verbatim to replicas
 * and the append-only file.
 */
import { dropReply, replyLost } from "../../base/frame";
import { Command } from "../../command-ids";
import { isReplayed } from "../../keyspace/import-mode";
import { writeInt64 } from "../../protocol/number";
import { beginError, endError, errorBytes, errorText } from "../../protocol/reply";
import { Fault, resetScratch, Work } from "../../structures/json/scratch";
import { Kind } from "../../structures/json/value";
import { jsonArrAppend, jsonArrIndex, jsonArrInsert, jsonArrPop, jsonArrTrim } from "./arrays";
import { jsonGet, jsonMGet } from "./get";
import { jsonDebug, jsonLength, jsonObjKeys, jsonResp, jsonType } from "./inspect";
import { jsonMerge } from "./merge";
import { jsonClear, jsonDel } from "./remove";
import { jsonCalculate, jsonStrAppend, jsonToggle } from "./scalars";
import { jsonMSet, jsonSet } from "./set";

const offsetText: usize = memory.data(16, 16);

export function runJson(id: u32): void {
  // A write that a primary or a file has accepted is not refused for its cost.
  if (isReplayed()) Work.left = i64.MAX_VALUE >> 1;
  runCommand(id);
  if (Fault.any) replyFault();
  resetScratch();
}

function replyFault(): void {
  if (replyLost) return;
  dropReply();
  beginError();
  errorText(Fault.text);
  if (Fault.offset >= 0) {
    errorText(" at byte ");
    errorBytes(offsetText, writeInt64(offsetText, Fault.offset + 1));
  }
  endError();
}

function runCommand(id: u32): void {
  switch (id) {
    case Command.JsonGet:
      return jsonGet();
    case Command.JsonMGet:
      return jsonMGet();
    case Command.JsonSet:
      return jsonSet();
    case Command.JsonMSet:
      return jsonMSet();
    case Command.JsonMerge:
      return jsonMerge();
    case Command.JsonDel:
    case Command.JsonForget:
      return jsonDel();
    case Command.JsonClear:
      return jsonClear();
    case Command.JsonType:
      return jsonType();
    case Command.JsonToggle:
      return jsonToggle();
    case Command.JsonNumIncrBy:
      return jsonCalculate("json.numincrby");
    case Command.JsonNumMultBy:
      return jsonCalculate("json.nummultby");
    case Command.JsonNumPowBy:
      return jsonCalculate("json.numpowby");
    case Command.JsonStrAppend:
      return jsonStrAppend();
    case Command.JsonStrLen:
      return jsonLength(Kind.String);
    case Command.JsonArrAppend:
      return jsonArrAppend();
    case Command.JsonArrIndex:
      return jsonArrIndex();
    case Command.JsonArrInsert:
      return jsonArrInsert();
    case Command.JsonArrLen:
      return jsonLength(Kind.Array);
    case Command.JsonArrPop:
      return jsonArrPop();
    case Command.JsonArrTrim:
      return jsonArrTrim();
    case Command.JsonObjKeys:
      return jsonObjKeys();
    case Command.JsonObjLen:
      return jsonLength(Kind.Object);
    case Command.JsonResp:
      return jsonResp();
    case Command.JsonDebug:
      return jsonDebug();
    default:
      unreachable();
  }
}
