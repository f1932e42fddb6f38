import { expect, test } from "bun:test";
import { outcomeOf, Rig } from "./support.ts";

const rig = new Rig();
const get = (path: string, headers: Record<string, string> = {}, method = "GET") =>
  rig.fetch(new Request(`http://127.0.0.1:8080${path}`, { headers, method }));

async function paths(): Promise<string[]> {
  const html = await (await get("/")).text();
  const named = [...html.matchAll(/(?:href|src)="(.*?)"/g)].map(([, path]) => `/${path}`);
  expect(named).toHaveLength(3);
  return ["/", ...named];
}

test("the page and its files have at most 200 KB compressed, and also come plain", async () => {
  let bytes = 0;
  for (const path of await paths()) {
    const response = await get(path, { "accept-encoding": "br, gzip;q=0.5" });
    expect(response.headers.get("content-encoding")).toBe("gzip");
    expect(response.headers.get("x-content-type-options")).toBe("nosniff");
    expect(response.headers.get("content-security-policy")).toMatch(
      /^default-src 'none'(?!.*unsafe).*frame-ancestors 'none'/,
    );
    const compressed = await response.bytes();
    bytes += compressed.length;
    for (const accepted of ["", "gzip;q=0, br"]) {
      const plain = await get(path, { "accept-encoding": accepted });
      expect(Buffer.from(await plain.bytes()).equals(Bun.gunzipSync(compressed))).toBe(true);
    }
  }
  expect(bytes).toBeWithin(10_000, 200_000);
});

test("a browser asks each time, and gets a file again unless it has this one", async () => {
  const tags = new Set<string>();
  for (const path of await paths()) {
    const { headers } = await get(path, {}, "HEAD");
    const tag = headers.get("etag")!;
    tags.add(tag);
    expect(headers.get("cache-control")).toBe("no-cache");
    expect((await get(path, { "if-none-match": tag })).status).toBe(304);
    expect((await get(path, { "if-none-match": 'W/"old"' })).status).toBe(200);
  }
  expect(tags.size).toBe(4);
});

test("its paths are reserved only while it is on", async () => {
  const text = async (path: string, method?: string) => (await get(path, {}, method)).text();
  rig.must("CONFIG SET http-rest yes");
  expect(await text("/dashboard/other")).toStartWith("Not found. The dashboard");
  expect(await text("/ping")).toContain("PONG");
  expect(await text("/", "POST")).toContain("the body is empty");
  rig.must("CONFIG SET http-dashboard no");
  expect(await text("/dashboard/page.js")).toContain("unknown command 'dashboard'");
  rig.must("CONFIG SET http-rest no");
  expect(await text("/")).toStartWith("Not found. Use GET with /metrics");
  expect(await outcomeOf(rig.client())).toStartWith("404 Not found. Use GET");
});
