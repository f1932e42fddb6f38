/** Tests of a file whose last sync was interrupted on a disk that reorders writes. A usual and a durable shard both run them. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { rewrite } from "../servers/append-only.ts";
import { until } from "../servers/server.ts";
import type { ClusterMember } from "./cluster.ts";
import { logOf } from "./durable.ts";

const PAGE = 4096;
/** What a page contains if the disk has not written it. Only the zeros can be recognized. */
const ZEROS = 0;
const OLD_BYTES = 0x3f;
let round = 0;

async function writePhoto(primary: ClusterMember): Promise<string> {
  const photo = `photo ${round++}`.padEnd(3 * PAGE, "p");
  const client = await primary.running.connect();
  await client.pipeline([
    ["SET", "photo", photo],
    ["SET", "next", "n".repeat(2048)],
    ["WAITAOF", 1, 2, 0],
  ]);
  client.close();
  return photo;
}

/** Overwrites one page inside the photo, and ends the file inside the next write, with no mark between the two. */
function tear(member: ClusterMember, photo: string, filler: number | undefined): void {
  const bytes = readFileSync(logOf(member));
  const start = bytes.lastIndexOf(photo);
  const next = bytes.lastIndexOf("*3\r\n$3\r\nSET\r\n$4\r\nnext");
  const page = Math.ceil(start / PAGE) * PAGE;
  if (filler !== undefined) bytes.fill(filler, page, page + PAGE);
  const parts = [bytes.subarray(0, start + photo.length + 2), bytes.subarray(next, next + 1000)];
  writeFileSync(logOf(member), Buffer.concat(parts));
}

/** The primary starts last, because it waits only a limited time for its replicas. */
async function startAll([primary, ...replicas]: ClusterMember[]): Promise<void> {
  await Promise.all(replicas.map((replica) => replica.start()));
  await primary.start();
}

/** `settled` waits until all nodes are current, and returns them with the primary first. */
export function testUnfinishedSyncs(settled: () => Promise<ClusterMember[]>): void {
  async function expectEverywhere(photo: string): Promise<void> {
    for (const member of await settled()) {
      await member.must("READONLY");
      await until(async () => typeof (await member.call("GET", "photo")) === "string", 30_000);
      expect((await member.must("GET", "photo")) === photo, member.log).toBe(true);
      await member.must("READWRITE");
    }
  }

  test.each([
    ["zeros", ZEROS],
    ["old bytes", OLD_BYTES],
  ])(
    "a replica with a page of %s after its last checksum fetches only that end again",
    async (_, filler) => {
      const [primary, replica] = await settled();
      const photo = await writePhoto(primary);
      await replica.kill();
      tear(replica, photo, filler);
      await replica.start();
      await expectEverywhere(photo);
      expect(replica.log).not.toContain("Full resync");
    },
  );

  test("a replica keeps an unverified end that equals the stream of its primary", async () => {
    const [primary, replica] = await settled();
    const photo = await writePhoto(primary);
    await replica.kill();
    tear(replica, photo, undefined);
    await replica.start();
    await expectEverywhere(photo);
    expect(replica.log).not.toMatch(/rolling them back|Full resync/);
  });

  test("a primary with a hole does not win after all nodes have lost power", async () => {
    const members = await settled();
    const photo = await writePhoto(members[0]);
    await Promise.all(members.map((member) => member.kill()));
    tear(members[0], photo, ZEROS);
    await startAll(members);
    await expectEverywhere(photo);
  });

  test.each(["restart", "rewrite"])(
    "a former primary keeps its unverified end while it is alone, and no %s verifies it",
    async (step) => {
      const [primary, ...replicas] = await settled();
      const photo = await writePhoto(primary);
      await Promise.all([primary, ...replicas].map((member) => member.kill()));
      tear(primary, photo, OLD_BYTES);
      await primary.start();
      await until(async () => (await primary.fields("persistence")).get("loading") === "0");
      expect(readFileSync(logOf(primary)).includes(Buffer.alloc(PAGE, OLD_BYTES))).toBe(true);
      if (step === "rewrite") await rewrite(await primary.running.connect());
      await primary.kill();
      await startAll([primary, ...replicas]);
      await expectEverywhere(photo);
      expect(primary.log.includes("Full resync")).toBe(step === "rewrite");
    },
  );
}
