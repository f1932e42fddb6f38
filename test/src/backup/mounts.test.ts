import { expect, test } from "bun:test";
import { mountProblem } from "../../../src/backup/mounts.ts";

const fstab = `# //old /srv cifs
UUID=1 / ext4 defaults 0 1
/swap none swap sw 0 0
//nas/backups\t/srv/my\\040nas/ cifs nofail 0 0\r
`;
const mounts = (...points) =>
  points.map((point) => `30 1 8:1 / ${point} rw - ext4 x rw\n`).join("");

test.each([
  ["/srv/my nas/plant", ["/", "/srv"], false, "/srv/my nas is in /etc/fstab, but not mounted"],
  ["/srv/my nas", ["/"], false, "not mounted"],
  ["/srv/my nas/plant", ["/", "/srv/my\\040nas"], true, ""],
  ["/srv/my nasty", ["/"], true, ""],
  ["/mnt/usb/plant", ["/"], true, "no disk is mounted there"],
  ["/mnt/usb/plant", ["/"], false, ""],
  ["/media/pi/usb/plant", ["/", "/media/pi/usb"], true, ""],
  ["/mnt/usb/plant", [], true, ""],
])("%s with the mounts %j, new: %p", (folder, points, isNew, clause) => {
  const problem = mountProblem(folder, { fstab, mountinfo: mounts(...points) }, isNew);
  expect(problem).toEqual(clause ? expect.stringContaining(clause) : undefined);
});

test("a folder that systemd binds onto itself is on the disk above it", () => {
  const problemWith = (...lines) =>
    mountProblem(
      "/srv/my nas/a",
      { fstab, mountinfo: ["1 0 8:1 / / rw", ...lines].join("\n") },
      false,
    );
  expect(problemWith("2 1 8:1 /srv/my\\040nas/a /srv/my\\040nas/a rw")).toContain("not mounted");
  expect(
    problemWith("2 1 0:9 / /srv/my\\040nas rw", "3 2 0:9 /a /srv/my\\040nas/a rw"),
  ).toBeUndefined();
});

test("a subvolume at its own path is mounted", () => {
  const fstab = "UUID=1 /var btrfs subvol=/@/var 0 0";
  const root = "1 0 0:30 /@ / rw";
  const problems = [root, `${root}\n2 1 0:30 /@/var /var rw`].map((mountinfo) =>
    mountProblem("/var/backups/atoll", { fstab, mountinfo }, false),
  );
  expect(problems).toEqual(["/var is in /etc/fstab, but not mounted", undefined]);
  const tables = {
    fstab: "UUID=2 /var btrfs subvol=b 0 0",
    mountinfo: `${root}\n2 1 0:30 /@/var /var rw`,
  };
  expect(mountProblem("/var/backups", tables, false)).toContain("not mounted");
  const byId = {
    fstab: "UUID=1 /var btrfs subvolid=257 0 0",
    mountinfo: `${tables.mountinfo} - btrfs /dev/sda rw,subvolid=257`,
  };
  expect(mountProblem("/var/backups", byId, false)).toBeUndefined();
});
