/** What the tests of sorted sets share. */
import { Setting } from "../../../assembly/settings.ts";
import type { Instance } from "./harness.ts";

export function limits(instance: Instance, entries: number, value = 64): void {
  instance.engine.setSetting(Setting.ZsetMaxListpackEntries, entries);
  instance.engine.setSetting(Setting.ZsetMaxListpackValue, value);
}
