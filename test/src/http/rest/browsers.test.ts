import { expect, test } from "bun:test";
import { basic, bearer, RestNode } from "./support.ts";

const page = "https://page.example";
/** Each of these can be the only sign of a browser. */
const signs: Record<string, string>[] = [
  { origin: page },
  { origin: "null" },
  { "sec-fetch-site": "cross-site" },
  { "sec-fetch-site": "none" },
  { referer: `${page}/` },
  { "user-agent": "Mozilla/5.0 (X11; Linux x86_64)" },
];

test("a web page cannot use a node without a password", async () => {
  const rest = new RestNode(`http-rest-origins "* ${page}"`);
  for (const headers of signs) {
    expect(await rest.status("/set/k/v?_token=any", headers)).toBe(403);
    expect(await rest.post("/", ["SET", "k", "v"], headers)).toMatch(/^403 .*web page/);
  }
  expect(await rest.status("/set/k/v", { origin: page, ...bearer("any") })).toBe(403);
  expect(rest.say("DBSIZE")).toBe(":0\r\n");
  for (const headers of [
    { "user-agent": "curl/8" },
    { "user-agent": "Mozilla/5.0", ...bearer("any") },
  ])
    expect(await rest.status("/ping", headers)).toBe(200);
});

test("without a password, a name in Host is refused: its owner can point it at the node", async () => {
  const rest = new RestNode();
  const status = (host: string) => rest.status("/ping", { host, ...bearer("token") });
  for (const host of ["page.example:8080", "127.0.0.1.page.example", "localhost.page.example"])
    expect(await status(host)).toBe(403);
  for (const host of ["localhost:8080", "LOCALHOST", "10.0.0.5:80", "[::1]:8080"])
    expect(await status(host)).toBe(200);
  rest.must("CONFIG SET http-rest-token token");
  expect(await status("page.example")).toBe(200);
});

test("Basic credentials from a browser are refused, because it may have cached them", async () => {
  const rest = new RestNode(`requirepass secret http-rest-origins ${page}`);
  for (const headers of signs)
    expect(await rest.status("/ping", { ...headers, ...basic(":secret") })).toBe(403);
  expect(await rest.status("/ping", { host: "node.example", ...basic(":secret") })).toBe(200);
});

test("only the pages of http-rest-origins can send a token in a header and read responses", async () => {
  const rest = new RestNode("http-rest-token token");
  const question = {
    "access-control-request-method": "POST",
    "access-control-request-headers": "authorization",
  };
  const preflight = () =>
    rest.fetch("/", { method: "OPTIONS", headers: { origin: page, ...question } });
  const allowed = async (path: string) =>
    (await rest.fetch(path, { headers: { origin: page } })).headers.get(
      "access-control-allow-origin",
    );
  rest.must("CONFIG SET http-rest-origins https://other.example");
  expect([(await preflight()).status, await allowed("/ping?_token=token")]).toEqual([403, null]);
  for (const origins of [`"http://localhost:3000 ${page}"`, "*"]) {
    rest.must(`CONFIG SET http-rest-origins ${origins}`);
    const { status, headers } = await preflight();
    expect([status, headers.get("access-control-allow-headers")]).toEqual([204, "authorization"]);
    expect(headers.has("access-control-allow-credentials")).toBe(false);
    expect([await allowed("/ping?_token=token"), await allowed("/ping")]).toEqual([page, page]);
  }
  for (const wrong of [`${page}/`, "page.example", "null", "https://*.example"])
    expect(rest.say(`CONFIG SET http-rest-origins ${wrong}`)).toContain("without a path");
});
