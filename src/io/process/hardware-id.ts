/** Identifies the machine by something that a restart does not change and a cloned disk does not copy. */
import { readdirSync, readFileSync, realpathSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";

/** Matches an empty or zero value, and the addresses that QEMU gives to every guest by default. */
const placeholder = /^[0:]*$|^52:54:00:12:34:/;

/**
 * Returns the board's serial number and the permanent addresses of its network interfaces, or undefined if it has
 * neither. USB interfaces do not count, because they come and go, and many modems share one address. The DMI UUID is
 * not used, because only root can read it.
 */
export function hardwareId(sysfs = "/sys"): string | undefined {
  const read = (path: string): string =>
    attempt(() => readFileSync(`${sysfs}/${path}`, "latin1"))?.replace(/[^\w:]/g, "") ?? "";
  const isBuiltIn = (name: string): boolean => {
    const device = attempt(() => realpathSync(`${sysfs}/class/net/${name}/device`));
    return device !== undefined && !/\/usb\d/.test(device);
  };
  const addresses = (attempt(() => readdirSync(`${sysfs}/class/net`)) ?? [])
    .filter((name) => isBuiltIn(name) && read(`class/net/${name}/addr_assign_type`) === "0")
    .map((name) => read(`class/net/${name}/address`));
  const parts = [read("firmware/devicetree/base/serial-number"), ...addresses.sort()];
  return parts.filter((part) => !placeholder.test(part)).join() || undefined;
}
