/** Tests `atoll backup` and `atoll restore` against MinIO under failures. */
import { expect, test } from "bun:test";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { Prng } from "../../../src/base/prng.ts";
import { otherKernel } from "../../support/faults/other-kernel.ts";
import { missingMount, mountDisk, unmount } from "../../support/faults/small-disk.ts";
import { orSoak } from "../../support/run/effort.ts";
import { missingProgram, unless } from "../../support/run/needs.ts";
import { freePort } from "../../support/run/ports.ts";
import { testSeed } from "../../support/run/seed.ts";
import {
  BackupRig,
  KEYS,
  missingMinio,
  noise,
  testWithMinio,
} from "../../support/tools/backups.ts";

const target = "s3://bucket/plant-7";
const FAULTS = orSoak(8, 100);

/** Returns the variable that leads the tool to this server. */
async function listen(rig: BackupRig, onSocket: (socket: Socket) => void) {
  const port = freePort();
  const server = createServer((socket) => onSocket(socket.on("error", () => undefined)));
  await once(server.listen(port, "127.0.0.1"), "listening");
  rig.defer(() => void server.close());
  return { AWS_ENDPOINT_URL: `http://127.0.0.1:${port}` };
}

testWithMinio(
  `after at least ${FAULTS} kills and cut links each listed backup restores, and a cut repeats at most one piece`,
  async () => {
    await using rig = new BackupRig();
    const { port } = await rig.minio();
    const source = await rig.server();
    const copy = await rig.server();
    const random = new Prng(testSeed);
    const sent: string[] = [];
    const digests = new Map<number, unknown>();
    let faults = 0;
    let left = 0;
    let child: Bun.Subprocess;
    const faulty = await listen(rig, (socket) => {
      const far = connect(port, "127.0.0.1").on("error", () => socket.destroy());
      far.pipe(socket.on("close", () => far.end()));
      socket.on("data", (chunk: Buffer) => {
        const [, method, name] =
          /^(PUT|DELETE|GET) (\S+) HTTP/.exec(chunk.toString("latin1", 0, 300)) ?? [];
        if (method === "PUT" && !name.endsWith("manifest")) sent.push(name);
        // Listings, manifests and deletions get their share of the faults.
        left -= chunk.length + (method ? 500_000 : 0);
        if (left > 0 || random.below(2) === 0) far.write(chunk);
        if (left > 0) return;
        // The faults continue until a piece was repeated, and a third backup will push out the first.
        const isEnough =
          ++faults >= FAULTS && digests.size >= 2 && new Set(sent).size < sent.length;
        left = isEnough ? Infinity : random.below(14_000_000);
        if (random.below(2) === 0) child.kill("SIGKILL");
        socket.destroy();
      });
    });
    await source.client.must("SET", "large", noise(9_000_000, testSeed));
    while (left < Infinity || digests.size < 3) {
      await source.ask("INCR round");
      for (let code: number | undefined; code !== 0; code = await child.exited) {
        child = rig.spawn(
          `backup ${source.address} ${target} --allow-unencrypted --keep 2 --timeout 2 --if-older 1`,
          faulty,
        );
        if (left === Infinity) expect(await child.stderr.text()).toBe("");
        await child.exited;
        for (const number of await rig.numbers(target)) {
          if (digests.has(number)) continue;
          digests.set(number, await source.ask("DEBUG DIGEST"));
          await rig.must(`restore ${copy.address} ${target} --number ${number} --yes`);
          expect(await copy.ask("DEBUG DIGEST")).toBe(digests.get(number));
        }
      }
    }
    expect(new Set(sent).size).toBe(3 * digests.size);
    // No piece is sent again once a later one has begun.
    expect(sent).toEqual(sent.toSorted());
    expect(sent.length - 3 * digests.size).toBeWithin(1, faults + 1);
    expect(await rig.numbers(target)).toEqual([digests.size - 1, digests.size]);
    await rig.must(`restore ${copy.address} ${target} --number ${digests.size - 1} --yes`);
    expect(await copy.ask("DEBUG DIGEST")).toBe(digests.get(digests.size - 1));
    expect(rig.files("minio/bucket/**/xl.meta")).toHaveLength(8);
  },
  600_000,
);

testWithMinio(
  "wrong keys and a missing bucket are named; another region and a long listing work",
  async () => {
    await using rig = new BackupRig();
    const { put } = await rig.minio({ region: "eu-north-1" });
    const { address } = await rig.server();
    const line = `backup ${address} s3://bucket/Süd&(7)+%41/ --allow-unencrypted --name a --keep 1`;
    expect(await rig.run(line, { AWS_SECRET_ACCESS_KEY: "mistyped" })).toMatch(
      /^1 .*AWS_SECRET_ACCESS_KEY is wrong/,
    );
    expect(await rig.run(line, { AWS_ACCESS_KEY_ID: "mistyped" })).toMatch(
      /^1 .*does not know this AWS_ACCESS_KEY_ID/,
    );
    expect(await rig.run("backup --list s3://other")).toMatch(/^1 .*bucket does not exist/);
    for (let at = 0; at < 1100; at += 20)
      await Promise.all(
        Array.from({ length: 20 }, (_, next) =>
          put(`${encodeURIComponent("Süd&(7)+%41")}/a/0-${at + next}`, "x"),
        ),
      );
    await rig.must(line);
    expect(await rig.must(line)).toContain("Backup 2 of a");
    expect(rig.files("minio/bucket/*/a/**/xl.meta")).toHaveLength(1102);
  },
  180_000,
);

unless(missingMinio ?? missingProgram("cc"), test)(
  "a clock at 1970, or far ahead, loses no backup and no key",
  async () => {
    await using rig = new BackupRig();
    await rig.minio();
    const clock = { ...otherKernel("wrong-clock"), CLOCK_OFFSET: rig.path("clock") };
    const setClock = (errorMs: number) =>
      writeFileSync(clock.CLOCK_OFFSET, BigInt64Array.of(BigInt(errorMs)));
    setClock(60_000 - Date.now());
    const right = await rig.server();
    const wrong = await rig.server({ env: clock });
    await right.ask("SET key first");
    await wrong.ask(`SET key second PXAT ${Date.now() + 3_600_000}`);
    await rig.must(`backup ${right.address} ${target} --allow-unencrypted --name a`);
    await rig.must(
      `backup ${wrong.address} ${target} --allow-unencrypted --name a --keep 1 --if-older 1d`,
      clock,
    );
    const rebooted = await rig.server({ env: clock });
    for (const { address } of [wrong, rebooted])
      await rig.must(
        `backup ${address} s3://bucket/daily --allow-unencrypted --name a --if-older 1d`,
        clock,
      );
    expect(await rig.numbers("s3://bucket/daily")).toEqual([1, 2]);
    setClock(86_400_000);
    expect(await rig.must(`restore ${right.address} ${target} --yes`, clock)).toContain(
      "Backup 2 of a, from 1970",
    );
    expect(await right.ask("GET key")).toBe("second");
  },
);

unless(missingMinio ?? missingMount, test)(
  "a full target is named, and keeps its backups",
  async () => {
    await using rig = new BackupRig();
    await rig.minio({ folder: rig.adopt(mountDisk(20_000_000)!, unmount) });
    const { address, client } = await rig.server();
    await rig.must(`backup ${address} ${target} --allow-unencrypted`);
    await client.must("SET", "key", noise(25_000_000, 1));
    expect(await rig.run(`backup ${address} ${target} --allow-unencrypted --keep 1`)).toMatch(
      /^1 .*the target is full/s,
    );
    expect(await rig.numbers(target)).toEqual([1]);
  },
);

const reply = (status: number, body: string, length = body.length) =>
  `HTTP/1.1 ${status} X\r\nContent-Length: ${length}\r\n\r\n${body}`;

test.each([
  ["never answers", "", "gave no answer in 1 s"],
  ["stops within its reply", reply(200, "<List", 900), "gave no answer in 1 s"],
  ["is a hotel's portal", reply(200, "<html>Welcome</html>"), "check AWS_ENDPOINT_URL"],
  [
    "quotes the key",
    reply(403, `<Error><Message>No ${KEYS.AWS_ACCESS_KEY_ID}</Message></Error>`),
    "No *** (status 403)",
  ],
])("a server that %s is named", async (_, answer, cause) => {
  await using rig = new BackupRig();
  const env = await listen(rig, (socket) => socket.on("data", () => socket.write(answer)));
  const line = `backup --list ${target} --timeout ${cause.includes("no answer") ? 1 : 4}`;
  expect(await rig.run(line, { ...KEYS, ...env })).toContain(cause);
});
