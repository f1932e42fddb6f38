import { expect, test } from "bun:test";
import { startProblems } from "../../../../src/config/unsupported-settings.ts";
import { basic, bearer, RestNode } from "./support.ts";

const tokenOf = (rest: RestNode, login: string) =>
  rest.must(`ACL RESTTOKEN ${login}`).split("\r\n")[1]!;

test("neither http-token nor 'http-auth none' admits to the data", async () => {
  const rest = new RestNode("requirepass secret http-auth none");
  const response = await rest.fetch("/ping");
  expect([response.status, response.headers.get("www-authenticate")]).toEqual([
    401,
    'Bearer realm="atoll"',
  ]);
  for (const password of ["secret", '""']) {
    rest.must(`CONFIG SET http-token metrics requirepass ${password}`);
    expect([await rest.status("/ping", bearer("metrics")), await rest.status("/ping")]).toEqual([
      401, 401,
    ]);
  }
});

test("a node without a password takes any token, until one is set", async () => {
  const rest = new RestNode();
  const statuses = () =>
    Promise.all(
      [{}, bearer("any"), bearer(""), basic("default:any")].map((it) => rest.status("/ping", it)),
    );
  expect(await statuses()).toEqual([200, 200, 200, 200]);
  for (const name of ["http-rest-token", "http-rest-read-only-token", "requirepass"]) {
    rest.must(`CONFIG SET ${name} secret`);
    expect(await statuses()).toEqual([401, 401, 401, 401]);
    rest.must(`CONFIG SET ${name} ""`);
  }
});

test("http-rest-token has the rights of default, and changes take effect at once", async () => {
  const rest = new RestNode("requirepass secret http-rest-token a+b=");
  expect(await rest.ask("/acl/whoami", { headers: bearer("a+b=") })).toBe(
    '200 {"result":"default"}',
  );
  expect([
    await rest.status("/ping?_token=a+b="),
    await rest.status("/ping?_token=a%2Bb%3D"),
  ]).toEqual([200, 200]);
  expect([
    await rest.status("/ping", bearer("secret")),
    await rest.status("/metrics", bearer("a+b=")),
  ]).toEqual([401, 401]);
  rest.must("CONFIG SET http-rest-token new");
  expect([
    await rest.status("/ping", bearer("a+b=")),
    await rest.status("/ping", bearer("new")),
  ]).toEqual([401, 200]);
  rest.must("ACL SETUSER default -ping");
  expect(await rest.ask("/ping?_token=new")).toMatch(/^400 .*NOPERM/);
  rest.must("ACL SETUSER default off");
  expect(await rest.status("/time", bearer("new"))).toBe(401);
});

test("other nodes get the password where this node knows it", async () => {
  const rest = new RestNode("requirepass secret http-rest-token token");
  const { plain } = rest.node;
  const logins: unknown[] = [];
  const open = plain.open.bind(plain);
  plain.open = (link, login) => {
    logins.push(login);
    return open(link, login);
  };
  rest.must("ACL SETUSER app on >pass +ping");
  await rest.status("/ping", bearer("token"));
  await rest.status("/ping", bearer(tokenOf(rest, "app pass")));
  rest.must("ACL SETUSER default resetpass >other");
  await rest.status("/ping", bearer("token"));
  expect(logins).toEqual([
    { user: "default", password: "secret" },
    { user: "app", password: "pass" },
    { user: "default" },
  ]);
});

test("the read-only token runs only what reads data", async () => {
  const rest = new RestNode("http-rest-read-only-token ro");
  rest.must("SET k v");
  const [reads, writes] = ["get", "del"].map(
    (name) => rest.must(`SCRIPT LOAD "return redis.call('${name}','k')"`).split("\r\n")[1],
  );
  const run = (line: string) => rest.post("/", line.split(" "), bearer("ro"));
  for (const line of ["get k", "mget k", "ping", "object encoding k", `evalsha_ro ${reads} 0`])
    expect(`${line}: ${await run(line)}`).toContain(": 200 ");
  const refused = `set k w,getdel k,publish c m,flushall,config get *,acl resttoken a b,info,keys *,scan 0,
    eval_ro return 0,evalsha ${writes} 0,script flush,client list,sort k,nosuch,object`;
  for (const line of refused.split(/,\s*/))
    expect(`${line}: ${await run(line)}`).toMatch(/: 400 .*NOPERM/);
  expect(await run(`evalsha_ro ${writes} 0`)).toMatch(/^400 .*Write commands are not allowed/);
  const both = [
    ["DEL", "k"],
    ["GET", "k"],
  ];
  expect(await rest.post("/pipeline", both, bearer("ro"))).toMatch(/^200 .*NOPERM.*"result":"v"/);
  expect(await rest.post("/multi-exec", both, bearer("ro"))).toMatch(/^400 .*NOPERM/);
  expect(await rest.ask("/MONITOR?_token=ro")).toMatch(/^400 .*NOPERM/);
  expect(await rest.ask("/%6donitor?_token=ro")).toStartWith("400 ");
  expect(rest.say("GET k")).toBe("$1\r\nv\r\n");
});

test("Basic authentication and ACL tokens give a user's rights, and end with the password or the user", async () => {
  for (const ending of ["SETUSER app <p:ss", "SETUSER app off", "DELUSER app"]) {
    const rest = new RestNode();
    rest.must("ACL SETUSER app on >first >p:ss ~app:* +get");
    const both = [basic("app:p:ss"), bearer(tokenOf(rest, "app p:ss"))];
    for (const headers of both) {
      expect(await rest.ask("/get/app:1", { headers })).toBe('200 {"result":null}');
      expect(await rest.ask("/get/other", { headers })).toMatch(/^400 .*NOPERM/);
    }
    rest.must(`ACL ${ending}`);
    for (const headers of both) expect(await rest.status("/get/app:1", headers)).toBe(401);
  }
});

test("a token works on every node that has the same user and password", async () => {
  const first = new RestNode();
  const second = new RestNode();
  first.must("ACL SETUSER app on >pass");
  const headers = bearer(tokenOf(first, "app pass"));
  second.must("ACL SETUSER app on >other +ping");
  expect(await second.status("/ping", headers)).toBe(401);
  second.must("ACL SETUSER app >pass");
  expect(await second.status("/ping", headers)).toBe(200);
});

test("failed logins are in ACL LOG, and secrets in no log", async () => {
  const rest = new RestNode("slowlog-log-slower-than 0");
  rest.must("CONFIG SET http-rest-token secret1 http-rest-read-only-token secret2");
  rest.must("ACL SETUSER app on >secret3");
  tokenOf(rest, "app secret3");
  expect(rest.say("ACL RESTTOKEN app secret4")).toStartWith("-WRONGPASS");
  expect(rest.say("ACL RESTTOKEN default any")).toContain("needs a user with a password");
  for (const headers of [bearer("secret5"), basic("app:secret6"), basic("secret7:")])
    expect(await rest.ask("/ping", { headers })).toMatch(/^401 (?!.*secret)/);
  await rest.status("/ping?_token=secret1");
  const { entries } = rest.node.access.log;
  expect(entries.map(({ username, object }) => `${username} ${object}`)).toEqual([
    "(unknown) AUTH",
    "app AUTH",
    "default AUTH",
    "app acl|resttoken",
  ]);
  expect(entries[0]?.clientInfo).toStartWith("addr=127.0.0.1:5003 ");
  expect(rest.say("SLOWLOG GET 100") + rest.say("ACL LOG")).not.toContain("secret");
});

test("protected mode admits other hosts only with a token of the configuration", async () => {
  const rest = new RestNode();
  rest.must("ACL SETUSER app on >pass +ping");
  const status = (headers = {}) => rest.status("/ping", headers, "192.0.2.1");
  expect([await status(), await status(bearer("any")), await status(basic("app:pass"))]).toEqual([
    403, 403, 403,
  ]);
  rest.must("CONFIG SET protected-mode no");
  expect(await status()).toBe(200);
  rest.must("CONFIG SET protected-mode yes http-rest-token token");
  expect(await status(bearer("token"))).toBe(200);
});

test("two tokens with the same value stop the start", () => {
  const { configuration } = new RestNode().node;
  for (const other of ["http-token", "http-rest-read-only-token"] as const) {
    configuration.overwrite("http-rest-token", "same");
    expect(startProblems(configuration)).toEqual([]);
    configuration.overwrite(other, "same");
    expect(startProblems(configuration)).toEqual([expect.stringContaining(other)]);
    configuration.overwrite(other, "");
  }
});

test("guesses of passwords are limited, and programs that are logged in go on", async () => {
  const rest = new RestNode("http-rest-token all requirepass secret");
  rest.node.clock.steadyMs = () => 1e9;
  rest.must("ACL SETUSER app on >pass +ping");
  const token = rest.must("ACL RESTTOKEN app pass").split("\r\n")[1]!;
  const status = (headers, from = "192.0.2.1") => rest.status("/ping", headers, from);
  expect(await status(basic("app:pass"), "192.0.2.2")).toBe(200);
  for (let count = 0; count < 20; count++) expect(await status(basic("app:old"))).toBe(401);
  for (const known of [basic("default:secret"), bearer("all")])
    expect(await status(known)).toBe(200);
  for (let count = 0; count < 9; count++) expect(await status(basic(`app:${count}`))).toBe(401);
  for (const guess of [basic("app:x"), basic("app:pass"), bearer(token)])
    expect(await status(guess)).toBe(429);
  for (const known of [basic("default:secret"), bearer("all")])
    expect(await status(known)).toBe(200);
});

test.each(["http-rest-token", "http-rest-read-only-token"])(
  "guesses of %s are limited",
  async (name) => {
    const rest = new RestNode(`${name} right`);
    rest.node.clock.steadyMs = () => 1e9;
    const status = (token, from = "192.0.2.1") => rest.status("/get/a", bearer(token), from);
    expect(await status("right", "192.0.2.2")).toBe(200);
    for (let count = 0; count < 10; count++) expect(await status(`guess${count}`)).toBe(401);
    expect([await status("wrong"), await status("right")]).toEqual([429, 429]);
    expect(await rest.status("/get/a?_token=right", {}, "192.0.2.1")).toBe(429);
    expect(await status("right", "192.0.2.2")).toBe(200);
  },
);
