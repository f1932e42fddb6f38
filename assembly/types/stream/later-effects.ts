/**
 * Keeps XIDMPRECORD, XCFGSET and XNACK outside of MULTI/EXEC in the journal. A replica that runs Valkey, or Redis
 * before 8.8, does not know these commands and would discard the whole enclosing transaction. Such a command is
 * therefore journaled separately, after the XADD that it belongs to. Once such a replica has connected, this happens
 * even in the middle of a client's transaction or script.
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
