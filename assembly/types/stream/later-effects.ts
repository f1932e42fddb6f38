/**
 * XIDMPRECORD, XCFGSET and XNACK in the journal. A replica of Valkey, or of Redis before 8.8, skips such a command, and
 * with it the whole transaction. So the command stands alone: after the XADD that it belongs to, and even in the middle
 * of a client's transaction or script once such a replica has connected.
 */
import { ClientFlag, Stat } from "../../abi";
import { clientFlags, isScripting, Settings } from "../../base/frame";
import { Stats } from "../../base/stats";
import { beginUnit, endUnit } from "../../keyspace/journal";
import { Setting } from "../../settings";

/** Must be called before and after such a command is journaled. */
export function isolateLaterEffect(): void {
  if (Settings.isOn(Setting.OlderReplicas)) Stats.set(Stat.LaterEffect, 1);
  else if (isScripting || (clientFlags & ClientFlag.Executing) != 0) return;
  endUnit();
  beginUnit();
}
