import { afterAll, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { hardwareId } from "../../../../src/io/process/hardware-id.ts";

const sysfs = mkdtempSync(`${tmpdir()}/atoll-sysfs-`);
afterAll(() => rmSync(sysfs, { recursive: true }));

async function addInterface(name, address, type, bus?) {
  await Bun.write(`${sysfs}/class/net/${name}/address`, `${address}\n`);
  await Bun.write(`${sysfs}/class/net/${name}/addr_assign_type`, `${type}\n`);
  if (bus === undefined) return;
  mkdirSync(`${sysfs}/${bus}`, { recursive: true });
  symlinkSync(`${sysfs}/${bus}`, `${sysfs}/class/net/${name}/device`);
}

test("only a serial number and permanent, built-in addresses identify a machine", async () => {
  expect(hardwareId(sysfs)).toBeUndefined();
  await addInterface("virtual", "00:00:5e:00:53:01", 0);
  await addInterface("random", "00:00:5e:00:53:02", 1, "pci0");
  await addInterface("modem", "00:00:5e:00:53:03", 0, "usb1");
  await addInterface("guest", "52:54:00:12:34:56", 0, "pci0");
  expect(hardwareId(sysfs)).toBeUndefined();
  await addInterface("eth0", "00:00:5e:00:53:04", 0, "pci0");
  await Bun.write(`${sysfs}/firmware/devicetree/base/serial-number`, "10ab\0");
  expect(hardwareId(sysfs)).toBe("10ab,00:00:5e:00:53:04");
});
