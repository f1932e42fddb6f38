/** For `power-loss.slow.test.ts`: two cases of the append-only file that chance rarely finds. Prints "2 cases" if they pass. */
import { expect } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { useDisk } from "./simulated-files.ts";
import { VolatileDisk } from "./volatile-disk.ts";

// Imported only now, so that the server's classes get the functions of the simulated disk.
const { diskAppendFiles } = await import("../../../src/io/files/append-files.ts");
const { loadDataset } = await import("../../../src/server/load-data.ts");
const { createServer, SimulatedTime } = await import("./simulated-server.ts");

const random = new Prng(1);
const time = new SimulatedTime();
const disk = new VolatileDisk(random, (action) => time.after(5, action));
useDisk(disk);

function syncsOverlap(): void {
  const file = diskAppendFiles.openAppend("file", true);
  if (typeof file === "string") throw new Error(file);
  file.append(new Uint8Array(1));
  disk.failingSyncs = 1;
  const failures: (string | undefined)[] = [];
  // The first one takes the error from the system, and has not reported it when the others begin.
  file.sync((failure) => failures.push(failure));
  file.sync((failure) => failures.push(failure));
  failures.push(file.syncNow());
  while (time.advance());
  expect(failures).toEqual(Array(3).fill("Input/output error"));
}

/** The manifest is replaced, but its directory is not synced: the disk may have the old or the new one. */
function manifestIsInDoubt(): void {
  const log: string[] = [];
  const { node, services } = createServer(time, { random, log, configure: () => undefined });
  loadDataset(node, services, () => node.replication.begin(null));
  const named = (): string[] => {
    const text = String(disk.contents.get("/volatile/appendonlydir/appendonly.aof.manifest") ?? "");
    return [...text.matchAll(/^file (\S+)/gm)].map(([, name]) => `/volatile/appendonlydir/${name}`);
  };
  const rename = disk.functions["renameSync"] as (from: string, to: string) => void;
  Object.assign(disk.functions, {
    renameSync: (from: string, to: string): void => {
      rename(from, to);
      if (to.endsWith(".manifest")) disk.failingSyncs = 1;
    },
  });
  node.configuration.set(["appendonly", "yes"]);
  while (node.appendOnly.rewriter.failures === 0) time.advance();
  const first = named();
  expect(first.length).toBe(2);
  // The next attempt must not empty or delete them.
  while (node.appendOnly.rewriter.failures === 1) time.advance();
  expect(new Set([...first, ...named()]).size).toBe(4);
  expect([...disk.contents.keys()]).toEqual(expect.arrayContaining([...first, ...named()]));
}

syncsOverlap();
manifestIsInDoubt();
process.stdout.write("2 cases\n");
process.exit(0);
