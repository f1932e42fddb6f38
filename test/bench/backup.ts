/** What an encrypted backup to MinIO costs a server under load: memory, and the latency of its clients. */

import { readFileSync, writeFileSync } from "node:fs";
import { attempt } from "../../src/base/attempt.ts";
import { newSecretText } from "../../src/secret/secret.ts";
import { encodeCommand } from "../support/clients/resp-client.ts";
import { BackupRig, noise } from "../support/tools/backups.ts";
import { besideRelease } from "./beside-release.ts";
import { FLOORS, type Note } from "./comparison.ts";
import { fill, runLoad } from "./load.ts";
import { type Programs, progress, say } from "./pair.ts";
import { median, table, times, verdict } from "./report.ts";
import { BenchServer } from "./server.ts";

const VALUE_BYTES = 1000;
const ADDED_MB_MAX = 64;

/** The pages of the executable are shared, and the system can drop them. */
function ownMegabytes(pid: number): number {
  const status = attempt(() => readFileSync(`/proc/${pid}/status`, "latin1")) ?? "";
  return Number(/^RssAnon:\s+(\d+)/m.exec(status)?.[1] ?? 0) / 1024;
}

export async function measureBackup(
  { rounds, scale }: { readonly rounds: number; readonly scale: number },
  programs: Programs,
): Promise<void> {
  const rows = [
    [
      "MB",
      "seconds",
      "server MB",
      "all MB",
      "bar",
      "p99 ms",
      "reading",
      "uploading",
      "bar",
      "restore s",
      "its MB",
    ],
  ];
  for (const megabytes of scale < 1 ? [100] : [100, 1000]) {
    progress(`backup: ${megabytes} MB`);
    rows.push(
      ...(await besideRelease(programs, 1, (each, note) => rowOf(megabytes, rounds, each, note))),
    );
  }
  progress("");
  say(
    `\nA backup beside 50 clients that overwrite random keys: the most added memory, and the ratios of p99\n\n${table(rows)}`,
  );
}

async function rowOf(
  megabytes: number,
  rounds: number,
  programs: Programs,
  note: Note,
): Promise<string[]> {
  await using rig = new BackupRig();
  const minio = await rig.minio();
  // It stands for another machine, so it gets only idle processors.
  Bun.spawnSync(["chrt", "--idle", "--all-tasks", "--pid", "0", `${minio.child.pid}`]);
  writeFileSync(rig.path("key"), newSecretText());
  const server = rig.adopt(
    await BenchServer.start({ name: "atoll", command: programs.atoll, mode: "cluster" }),
    (each) => each.stop(),
  );
  const keys = megabytes * 1000;
  const set = (at: number) =>
    encodeCommand([
      "SET",
      `key:${String(at).padStart(12, "0")}`,
      noise(VALUE_BYTES / 2, at).toString("hex"),
    ]);
  const make = (first: number, length: number) =>
    Buffer.concat(Array.from({ length }, (_, at) => set(first + at)));
  const args = ["-t", "set", "-r", `${keys}`, "-d", `${VALUE_BYTES}`];
  const p99 = async () =>
    (await runLoad(programs.benchmark, server, { args, pipeline: 1, requests: 10_000 })).p99Ms;
  const found = { none: [], Reading: [], Uploading: [] } as Record<string, number[]>;
  const run = async (tool: string, option: string, isLoaded: boolean) => {
    const before = ownMegabytes(server.pid);
    const startedMs = performance.now();
    const line = `${tool} 127.0.0.1:${server.port} s3://bucket --key-file key ${option}`;
    const child = Bun.spawn([programs.atoll[0], ...line.split(" ")], {
      cwd: rig.home,
      env: rig.env,
      stdout: Bun.file(rig.path(tool)),
    });
    const peaks = { server: 0, tool: 0, all: 0 };
    const timer = setInterval(() => {
      const added = ownMegabytes(server.pid) - before;
      const own = ownMegabytes(child.pid);
      for (const [name, value] of Object.entries({ server: added, tool: own, all: added + own }))
        peaks[name] = Math.max(peaks[name], value);
    }, 10);
    while (isLoaded && child.exitCode === null) {
      const step = readFileSync(rig.path(tool), "latin1")
        .match(/(?<=>>> )\w+/g)
        ?.at(-1);
      const ms = await p99();
      found[step ?? ""]?.push(ms);
    }
    const code = await child.exited;
    clearInterval(timer);
    writeFileSync(rig.path(tool), "");
    if (code !== 0) throw new Error(`atoll ${line} has failed`);
    return { ...peaks, seconds: (performance.now() - startedMs) / 1000 };
  };
  const runs = [];
  for (let round = 0; round < rounds; round++) {
    // The clients' values are all the same, and would make the backup small.
    await fill(server, keys, { size: 200, make });
    for (let window = 0; window < 6; window++) found.none.push(await p99());
    runs.push(await run("backup", "--keep 1", true));
  }
  const restored = await run("restore", "--yes", false);
  const [ofServer, all] = ["server", "all"].map((name) =>
    Math.max(...runs.map((each) => each[name])),
  );
  // The backup's time is not compared: it depends on how much processor time the load leaves for MinIO.
  for (const { tool } of runs)
    note(`backup of ${megabytes} MB: the tool's MB`, tool, FLOORS.megabytes);
  note(`restore of ${megabytes} MB: ms`, 1000 * restored.seconds, FLOORS.waitMs);
  const ratios = [found.Reading, found.Uploading].map((some) => median(some) / median(found.none));
  return [
    ...[megabytes, median(runs.map(({ seconds }) => seconds)), ofServer, all].map((each) =>
      each.toFixed(0),
    ),
    verdict(all <= ADDED_MB_MAX, `<= ${ADDED_MB_MAX}`),
    ...[
      median(found.none).toFixed(2),
      ...ratios.map((each) => times(each)),
      verdict(Math.max(...ratios) <= 2, "<= 2"),
    ],
    ...[restored.seconds, restored.tool].map((each) => each.toFixed(0)),
  ];
}
