/** What the tests of sets share. */
import { Setting } from "../../../assembly/settings.ts";
import { type Instance, type Reply, Session } from "./harness.ts";
import { NOW } from "./rdb.ts";

export const wrongType = {
  error: "WRONGTYPE Operation against a key holding the wrong kind of value",
};
export const fail = (text: string): Reply => ({ error: `ERR ${text}` });

export function open(instance: Instance, intsetMax = 512): Session {
  instance.engine.setSetting(Setting.SetMaxIntsetEntries, intsetMax);
  instance.engine.setSetting(Setting.RdbCompression, 1);
  return new Session(instance, { nowMs: NOW });
}

export function sorted(reply: Reply | undefined): string[] {
  if (!Array.isArray(reply)) throw new Error(`no array: ${JSON.stringify(reply)}`);
  return (reply as string[]).toSorted();
}

export function encoding(session: Session, key: string): Reply | undefined {
  return session.call("OBJECT", "ENCODING", key);
}
