import { expect, spyOn, test } from "bun:test";
import {
  existsSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { withUmask } from "../../../../src/io/files/umask.ts";
import { openSocketFile } from "../../../../src/io/net/socket-file.ts";
import { folders } from "../../../support/site/box-folder.ts";

const newFolder = folders();
const listen = (unix: string) => Bun.listen({ unix, socket: { data() {} } });
const modeOf = (path: string) => statSync(path).mode & 0o777;
const open = (path: string, others = {}) =>
  openSocketFile({ path, permissions: 0o660, group: "", ...others }, () => listen(path));

test.each([0, 0o077])(
  "with the umask %d, the socket is private at first, in a folder that all can enter",
  (mask) => {
    const path = join(newFolder(), "run/atoll/s");
    const group = process.geteuid() === 0 ? 4321 : process.getegid();
    const opened = withUmask(mask, () =>
      openSocketFile({ path, permissions: 0o660, group: String(group) }, () => {
        const listening = listen(path);
        expect(modeOf(path)).toBe(0o600);
        return listening;
      }),
    );
    expect([modeOf(path), modeOf(dirname(path)), statSync(path).gid]).toEqual([
      0o660,
      0o755,
      group,
    ]);
    opened.stop();
    expect(existsSync(path)).toBe(false);
  },
);

test("another socket is replaced only when nobody listens on it", () => {
  const path = join(newFolder(), "s");
  const other = listen(`${path}.first`);
  // Under this name, the file outlives its listener, as it does after a crash.
  renameSync(`${path}.first`, path);
  expect(() => open(path)).toThrow("it is in use");
  other.stop();
  expect(existsSync(path)).toBe(true);
  open(path).stop();
});

test("files and links are deleted neither at the start nor at the end", () => {
  const path = join(newFolder(), "s");
  const opened = open(path);
  rmSync(path);
  writeFileSync(path, "data");
  opened.stop();
  symlinkSync("nowhere", `${path}.link`);
  expect(() => open(path)).toThrow("is not a socket");
  expect(() => open(`${path}.link`)).toThrow("is not a socket");
  expect(() => open(`${path}/below`)).toThrow("Not a directory");
  expect(readFileSync(path, "utf8")).toBe("data");
});

test("a bad path, mode or group is refused with its cause", () => {
  const path = join(newFolder(), "s");
  open(path.padEnd(107, "s")).stop();
  expect(() => open(path.padEnd(108, "s"))).toThrow("108 bytes long");
  expect(() => open(`${path}\n`)).toThrow("control character");
  expect(() => open(path, { permissions: 0o060 })).toThrow("let the owner read and write");
  expect(() => open(path, { group: "no-such-group" })).toThrow("was not found");
  const user = spyOn(process, "geteuid").mockReturnValue(1234);
  try {
    expect(() => open(path, { group: "4321" })).toThrow("must be a member of the group 4321");
  } finally {
    user.mockRestore();
  }
});
