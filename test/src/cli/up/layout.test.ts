import { afterEach, beforeEach, describe, expect, test } from "bun:test";
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  clearUnfinished,
  findLayout,
  type LayoutResult,
  readLayout,
  saveRecord,
  updateDirectories,
  updatePlainPorts,
  writeLayout,
} from "../../../../src/cli/up/layout.ts";
import { parseUpArguments } from "../../../../src/cli/up/options.ts";

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "atoll-layout-"));
});

afterEach(() => rmSync(directory, { recursive: true, force: true }));

function read(...argv: string[]): LayoutResult {
  const parsed = parseUpArguments(["--dir", directory, ...argv]);
  if (parsed.kind !== "options") throw new Error("bad arguments in the test");
  return readLayout(parsed.options);
}

/** Writes the directory as a start with these arguments leaves it, with or without a complete cluster. */
function write(formed: boolean, ...argv: string[]): void {
  const found = read(...argv);
  if (!found.ok) throw new Error(found.reason);
  writeLayout(directory, found.layout, 5000);
  if (formed) saveRecord(directory, { ...found.layout, formed });
}

describe("the directory of a cluster", () => {
  test("of a new cluster has the given options and a configuration file per node", () => {
    expect(read("--port", "7100")).toMatchObject({ ok: true, isUnfinished: false });
    write(true, "--port", "7100");
    const text = readFileSync(join(directory, "7105", "redis.conf"), "utf8");
    expect(text).toContain(`port 7105\nbind 127.0.0.1\ndir "${join(directory, "7105")}"\n`);
    expect(text).not.toContain("protected-mode");
  });

  test("of an existing cluster needs no options", () => {
    write(true, "--nodes", "8", "--port", "7100");
    expect(read()).toMatchObject({ ok: true, layout: { nodes: 8, port: 7100, formed: true } });
    expect(read("--nodes", "8")).toMatchObject({ ok: true });
  });

  test("refuses options of a different cluster", () => {
    write(true);
    expect(read("--nodes", "8")).toEqual({
      ok: false,
      reason: `${directory} contains a cluster that was created with --nodes 6, not --nodes 8; omit these options or choose another --dir`,
    });
  });

  test("with a missing node directory is refused", () => {
    write(true);
    rmSync(join(directory, "7003"), { recursive: true });
    expect(read()).toMatchObject({ ok: false, reason: expect.stringContaining("node 7003") });
  });

  test("of another program is refused and not changed", () => {
    mkdirSync(join(directory, "7002"));
    expect(read()).toMatchObject({ ok: false, reason: expect.stringContaining("7002") });
  });

  test("with a damaged record is refused", () => {
    write(true);
    writeFileSync(join(directory, "atoll-up.json"), '{"nodes": 6');
    expect(read()).toMatchObject({ ok: false, reason: expect.stringContaining("damaged") });
  });

  test("of an unfinished start is cleared, that of a complete cluster is not", () => {
    write(false);
    expect(read("--nodes", "9")).toMatchObject({ ok: true, isUnfinished: true });
    clearUnfinished(directory);
    expect(existsSync(join(directory, "7000"))).toBe(false);

    write(true);
    clearUnfinished(directory);
    expect(existsSync(join(directory, "7000"))).toBe(true);
  });

  test("that was moved or copied refers to its new path", () => {
    write(true);
    const config = (home: string, port: number): string =>
      readFileSync(join(home, String(port), "redis.conf"), "utf8");
    appendFileSync(join(directory, "7001", "redis.conf"), "maxmemory 1mb\n");
    writeFileSync(join(directory, "7002", "redis.conf"), "dir /elsewhere\n");
    writeFileSync(join(directory, "7003", "redis.conf"), "port 7003\n");
    const copy = `${directory}-copy`;
    cpSync(directory, copy, { recursive: true });
    const found = findLayout(copy);
    if (found === undefined) throw new Error("the copy holds no cluster");
    updateDirectories(copy, found);
    expect(config(copy, 7001)).toBe(config(directory, 7001).replaceAll(directory, copy));
    expect(config(copy, 7001)).toContain(copy);
    expect(config(copy, 7002)).toBe("dir /elsewhere\n");
    expect(config(copy, 7003)).toBe(`dir "${join(copy, "7003")}"\nport 7003\n`);
    rmSync(copy, { recursive: true });
  });

  test("that cannot be created is an error with the reason", () => {
    writeFileSync(join(directory, "file"), "");
    expect(read("--dir", join(directory, "file", "deep"))).toEqual({
      ok: false,
      reason: `cannot write to ${join(directory, "file", "deep")}: a part of the path is not a directory`,
    });
  });
});

describe("the directory of a Sentinel setup", () => {
  test("refuses a cluster", () => {
    write(true, "--sentinel");
    expect(read("--sentinel")).toMatchObject({
      ok: true,
      layout: { sentinel: true, formed: true },
    });
    expect(read().reason).toContain("contains a Sentinel setup, not a cluster; add --sentinel");
  });

  test("is not made of that of a cluster", () => {
    write(true);
    expect(read("--sentinel").reason).toContain("a cluster, not a Sentinel setup; omit --sentinel");
  });

  test("that was copied refers to its new path, also where a node has resolved a link in the old one", () => {
    const [real, link, copy] = ["real", "link", "copy"].map((name) => join(directory, name));
    mkdirSync(real);
    symlinkSync(real, link);
    writeLayout(link, read("--sentinel").layout, 5000);
    writeFileSync(join(link, "7053", "sentinel.conf"), `dir "${real}/7053"\n`);
    cpSync(real, copy, { recursive: true });
    updateDirectories(copy, findLayout(copy));
    expect(readFileSync(join(copy, "7053", "sentinel.conf"), "utf8")).toBe(`dir "${copy}/7053"\n`);
  });
});

describe("shards and plain ports", () => {
  const config = (port: number): string =>
    readFileSync(join(directory, String(port), "redis.conf"), "utf8");

  function change(plainPort: string): void {
    const found = read("--plain-port", plainPort);
    if (!found.ok) throw new Error(found.reason);
    updatePlainPorts(directory, found.layout);
  }

  test("are kept in the directory", () => {
    write(true, "--shards", "1", "--plain-port", "6379");
    expect(read()).toMatchObject({ layout: { shards: 1, nodes: 3, plainPort: 6379 } });
    expect(config(7002)).toContain("\ncluster-plain-port 6381\n");
    expect(config(7002)).toContain("\ncluster-replicas-vote yes\n");
  });

  test("--shards must match a directory that was created without it", () => {
    write(true);
    expect(config(7000)).not.toMatch(/plain|vote/);
    expect(read("--shards", "3")).toMatchObject({ ok: true });
    const reason = expect.stringContaining("created with --shards 3, not --shards 1");
    expect(read("--shards", "1")).toEqual({ ok: false, reason });
  });

  test("with --tls, the plain ports have TLS", () => {
    write(true, "--tls", "--plain-port", "6379");
    expect(config(7001).match(/^cluster-plain.*/gm)).toEqual(["cluster-plain-tls-port 6380"]);
  });

  test("plain ports are added, moved and removed, and other lines stay", () => {
    write(true);
    appendFileSync(join(directory, "7001", "redis.conf"), "maxmemory 1gb\n");
    const before = config(7001);
    change("6379");
    change("6400");
    expect(config(7001)).toBe(`${before}cluster-plain-port 6401\n`);
    change("0");
    expect(config(7001)).toBe(before);
    expect(findLayout(directory)?.plainPort).toBeUndefined();
  });

  test.each([
    ["7098", "plain ports 7098 to 7100, but their ports are 7100 to 7102"],
    ["17102", "but their bus ports are 17100 to 17102"],
    ["65534", "the highest possible port is 65535"],
  ])("--plain-port %s is checked against the ports of the directory", (port, text) => {
    write(true, "--shards", "1", "--port", "7100");
    expect(read("--plain-port", port)).toEqual({
      ok: false,
      reason: expect.stringContaining(text),
    });
    for (const free of ["7000", "7097", "7103"]) expect(read("--plain-port", free).ok).toBe(true);
  });
});
