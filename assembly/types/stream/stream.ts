/** Stream commands. Behaviour: Redis 7.0 t_stream.c. */
import { Command } from "../../command-ids";
import { xAdd, xTrim } from "./add";
import { xAutoClaim, xClaim } from "./claim";
import { xAckDel, xDelEx } from "./delete";
import { xDel, xLen, xRange, xSetId } from "./entries";
import { xAck, xGroup } from "./groups";
import { xCfgSet, xIdmpRecord } from "./idempotence";
import { xInfo } from "./info";
import { xPending } from "./pending";
import { xRead } from "./read";
import { xNack } from "./release";

export function runStream(id: u32): void {
  switch (id) {
    case Command.XAck:
      return xAck();
    case Command.XAckDel:
      return xAckDel();
    case Command.XAdd:
      return xAdd();
    case Command.XAutoClaim:
      return xAutoClaim();
    case Command.XCfgSet:
      return xCfgSet();
    case Command.XClaim:
      return xClaim();
    case Command.XDel:
      return xDel();
    case Command.XDelEx:
      return xDelEx();
    case Command.XGroup:
      return xGroup();
    case Command.XIdmpRecord:
      return xIdmpRecord();
    case Command.XInfo:
      return xInfo();
    case Command.XLen:
      return xLen();
    case Command.XNack:
      return xNack();
    case Command.XPending:
      return xPending();
    case Command.XRange:
      return xRange(false);
    case Command.XRead:
    case Command.XReadGroup:
      return xRead();
    case Command.XRevRange:
      return xRange(true);
    case Command.XSetId:
      return xSetId();
    case Command.XTrim:
      return xTrim();
    default:
      unreachable();
  }
}
