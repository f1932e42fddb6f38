/** Reading the limits of cgroups and of `ulimit` from the files that Linux has for them. */
import { expect, test } from "bun:test";
import {
  addressLimit,
  availableMemory,
  machineMemory,
  memoryBound,
  oomKillCount,
  swapBytes,
} from "../../../../src/io/process/machine-memory.ts";

const total = 8000;
/** The operating system of a tiny machine gets a quarter. */
const usable = 6000;
const log = { warning: () => {} };
const v2 = "30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n";
const v1 = (root: string): string =>
  `37 36 0:33 ${root} /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n` +
  `40 36 0:36 ${root} /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n`;

/** Name, /proc/self/cgroup, mountinfo, files below /sys/fs/cgroup, and the limit. */
const cases: [string, string, string, Record<string, string>, number][] = [
  ["no cgroups", "", "", {}, usable],
  ["v2 without a limit", "0::/a\n", v2, { "a/memory.max": "max\n" }, usable],
  ["v2 above the machine's memory", "0::/a\n", v2, { "a/memory.max": "9000\n" }, usable],
  ["v2 in a container", "0::/\n", v2, { "memory.max": "512\n" }, 512],
  ["v2 with MemoryHigh", "0::/a\n", v2, { "a/memory.max": "512\n", "a/memory.high": "400\n" }, 400],
  [
    "v2 with a lower limit in a parent",
    "0::/a.slice/b.slice/c:d.service\n",
    v2,
    { "a.slice/b.slice/c:d.service/memory.max": "900\n", "a.slice/memory.max": "700\n" },
    700,
  ],
  ["v2 outside of the namespace", "0::/../a\n", v2, { "memory.max": "512\n" }, usable],
  [
    "v2 mounted at a path with a blank",
    "0::/a\n",
    v2.replace("/sys/fs/cgroup", "/sys/fs/cgroup/x\\040y"),
    { "x y/a/memory.max": "512\n" },
    512,
  ],
  [
    "v1 beside v2, with a limit in a parent",
    "4:memory:/a/b\n1:cpu:/\n0::/\n",
    v2 + v1("/"),
    {
      "memory/a/b/memory.limit_in_bytes": "9223372036854771712\n",
      "memory/a/memory.limit_in_bytes": "600\n",
    },
    600,
  ],
  [
    "v1 in a container, whose mount begins at its own cgroup",
    "4:cpu,memory:/docker/f00\n",
    v1("/docker/f00"),
    { "memory/memory.limit_in_bytes": "512\n" },
    512,
  ],
  [
    "v1 in a container, with a limit in a parent that it cannot see",
    "4:memory:/pod/f00\n",
    v1("/pod/f00"),
    {
      "memory/memory.stat": "cache 4\nhierarchical_memory_limit 300\nhierarchical_memsw_limit 9\n",
    },
    300,
  ],
  [
    "v1 with the mount of another cgroup",
    "4:memory:/docker/f00d\n",
    v1("/docker/f00"),
    { "memory/memory.limit_in_bytes": "512\n" },
    usable,
  ],
];

test.each(cases)("%s", (_, cgroup, mountinfo, limits, bytes) => {
  const proc: Record<string, string> = { cgroup, mountinfo };
  const read = (path: string): string =>
    proc[path.replace("/proc/self/", "")] ?? limits[path.replace("/sys/fs/cgroup/", "")] ?? "";
  const source = bytes === usable ? "machine" : "cgroup";
  expect(machineMemory(log, read, total)).toMatchObject({ source, bytes });
});

test("the lower soft limit of ulimit -d and -v counts", () => {
  const limitOf = (data: string, all: string) =>
    addressLimit(
      () =>
        `Max data size             ${data}            9999            bytes\n` +
        "Max stack size            8              unlimited            bytes\n" +
        `Max address space         ${all}            unlimited            bytes\n`,
    );
  expect(limitOf("unlimited", "unlimited")).toBeUndefined();
  expect(limitOf("500", "600")).toMatchObject({ source: "ulimit-d", bytes: 500 });
  expect(limitOf("unlimited", "600")).toMatchObject({ source: "ulimit-v", bytes: 600 });
});

test("the available memory is the machine's, or what a cgroup has left beside its file cache", () => {
  const available = (limit: string) => {
    const files: Record<string, string> = {
      "/proc/meminfo": "MemFree:  1 kB\nMemAvailable:   4 kB\n",
      "/proc/self/cgroup": "0::/a\n",
      "/proc/self/mountinfo": v2,
      "/sys/fs/cgroup/a/memory.max": limit,
      "/sys/fs/cgroup/a/memory.stat": "anon 300\nfile 600\nanon_thp 0\n",
    };
    return availableMemory((path) => files[path] ?? "");
  };
  expect(["max", "1000", "200"].map(available)).toEqual([4096, 700, 0]);
});

test("a container whose limit is only in /proc/meminfo", () => {
  const read = (path) =>
    path === "/proc/meminfo" ? "MemTotal:         524288 kB\nMemFree: 9 kB\n" : "";
  expect(machineMemory(log, read, 2 ** 34)).toMatchObject({ source: "machine", bytes: 432 << 20 });
});

test("strict overcommit limits the addresses to CommitLimit", () => {
  const limitOf = (mode: string, limits = "") => {
    const files = {
      "/proc/sys/vm/overcommit_memory": `${mode}\n`,
      "/proc/meminfo": "CommitLimit:    8 kB\n",
      "/proc/self/limits": limits,
    };
    return addressLimit((path) => files[path]);
  };
  expect([limitOf("0"), limitOf("1")]).toEqual([undefined, undefined]);
  expect(limitOf("2")).toMatchObject({ source: "overcommit", bytes: 8192 });
  expect(limitOf("2", "Max data size  500  500  bytes\n")?.source).toBe("ulimit-d");
});

test.each([
  ["v2 without it", "0::/\n", v2, "cpu io pids\n", 1],
  ["v2 with it", "0::/\n", v2, "cpu memory pids\n", 0],
  ["v1 with it, beside v2", "4:memory:/\n0::/\n", v2 + v1("/"), "hugetlb\n", 0],
  ["no cgroups in sight", "0::/\n", "", "", 0],
])("the warning about the memory cgroup: %s", (_, cgroup, mountinfo, controllers, count) => {
  const files = {
    "/proc/self/cgroup": cgroup,
    "/proc/self/mountinfo": mountinfo,
    "/sys/fs/cgroup/cgroup.controllers": controllers,
  };
  const warnings = [];
  machineMemory({ warning: (text) => warnings.push(text) }, (path) => files[path] ?? "", total);
  expect(warnings).toEqual(Array(count).fill(expect.stringContaining("cgroup_enable=memory")));
});

test.each([
  ["no cgroups", "", "", {}, [9, 4096]],
  [
    "v2",
    "0::/a\n",
    v2,
    {
      "a/memory.events": "oom 5\noom_kill 2\n",
      "memory.events": "oom_kill 7\n",
      "memory.swap.max": "0\n",
    },
    [2, 0],
  ],
  [
    "v1",
    "4:memory:/a\n",
    v1("/"),
    {
      "memory/a/memory.oom_control": "oom_kill_disable 0\noom_kill 3\n",
      "memory/a/memory.limit_in_bytes": "512\n",
      "memory/a/memory.memsw.limit_in_bytes": "612\n",
    },
    [3, 100],
  ],
])("the kernel's kills and the swap space with %s", (_, cgroup, mountinfo, files, expected) => {
  const proc = {
    "/proc/self/cgroup": cgroup,
    "/proc/self/mountinfo": mountinfo,
    "/proc/vmstat": "oom_kill 9\n",
    "/proc/meminfo": "SwapTotal: 4 kB\n",
  };
  const read = (path) => proc[path] ?? files[path.replace("/sys/fs/cgroup/", "")] ?? "";
  expect([oomKillCount(read), swapBytes(read)]).toEqual(expected);
});

test("the plan leaves the operating system of a small machine its memory, unless a cgroup does", () => {
  const files = { "/proc/self/cgroup": "0::/\n", "/proc/self/mountinfo": v2 };
  const boundOf = (limit: string) =>
    memoryBound((path) => files[path] ?? (path.endsWith("/memory.max") ? limit : ""), 464 << 20);
  expect(boundOf("max")).toEqual({ source: "machine", bytes: 384 << 20 });
  expect(boundOf(String(450 << 20))).toEqual({ source: "machine", bytes: 384 << 20 });
  expect(boundOf(String(320 << 20))).toEqual({ source: "cgroup", bytes: 320 << 20 });
});

test.each([
  ["alone", "", 0],
  ["beside a file", "/var/swap  file\t\t1024\t\t0\t\t-2\n", 1024],
])("zram %s is no swap space", (_, other, kilobytes) => {
  const proc = {
    "/proc/meminfo": `SwapTotal: ${237_564 + kilobytes} kB\n`,
    "/proc/swaps": `Filename\t\tType\t\tSize\t\tUsed\t\tPriority\n/dev/zram0   partition\t237564\t\t0\t\t100\n${other}`,
  };
  expect(swapBytes((path) => proc[path] ?? "")).toBe(kilobytes * 1024);
});
