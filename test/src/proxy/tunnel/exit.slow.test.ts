import { describe, expect, test } from "bun:test";
import { utf8 } from "../../../../src/base/bytes/bytes.ts";
import {
  FrameType,
  FrameWriter,
  payloadBytesMax,
  windowBytes,
} from "../../../../src/proxy/tunnel/frames.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";
import { Pair, TextLink } from "./pair.ts";

const open = "REPLCONF atoll-tunnel 1";

test("REPLCONF refuses a tunnel where its frames could not work", () => {
  const pair = Pair.ready();
  for (const [lines, reply] of [
    ["REPLCONF atoll-tunnel 2", "unsupported version"],
    [`${open} capa eof`, "syntax error"],
    [`MULTI\r\n${open}\r\nEXEC`, "inside a transaction"],
    [`EVAL "return redis.call('replconf','atoll-tunnel',1)" 0`, "not allowed from script"],
    [`HELLO 3\r\n${open}`, "in RESP2"],
    [`MONITOR\r\n${open}`, "receives no messages"],
    [`CLIENT TRACKING ON\r\n${open}`, "receives no messages"],
  ] as const) {
    const { say, client } = linkClient(pair.primary);
    expect(say(lines)).toContain(reply);
    expect(client.kind).toBe("normal");
  }
  const link = new TextLink("");
  pair.primary.plain.open(link)?.receive(utf8(`${open}\r\n`));
  expect(link.text).toBe("-ERR a plain client cannot open a tunnel\r\n");
  expect(linkClient(wholeNode()).say(open)).toStartWith("-ERR Unrecognized REPLCONF option");
  expect(pair.open().say(open)).toBe("-ERR a plain client cannot open a tunnel\r\n");
  expect(pair.open().say("SYNC\r\nPSYNC ? -1")).toMatch(
    /^(-ERR replication is not forwarded.*\r\n){2}$/,
  );
});

describe("rights", () => {
  const setUp = [
    "ACL SETUSER copy on >secret +replconf",
    "ACL SETUSER boss on >secret +replconf +acl|setuser",
    "ACL SETUSER app on >word +acl|whoami",
    "ACL SETUSER gone off >word +@all",
  ];
  const whoAmI = "ACL WHOAMI";

  test("a client never has those of the tunnel's user", () => {
    const pair = Pair.ready({ setUp, credentials: ["boss", "secret"] });
    expect(pair.open().say(whoAmI)).toBe("$7\r\ndefault\r\n");
    pair.admin.say("CONFIG SET requirepass main");
    const client = pair.open();
    expect(client.say(whoAmI)).toStartWith("-NOAUTH");
    expect(client.say(`AUTH app word\r\n${whoAmI}`)).toBe("+OK\r\n$3\r\napp\r\n");
  });

  test.each([
    ["copy", { user: "app", password: "word" }, /^\$3\r\napp\r\n$/],
    ["boss", { user: "app" }, /^\$3\r\napp\r\n$/],
    ["boss", { user: "app", password: "" }, /^-WRONGPASS[^\n]*\n$/],
    ["boss", { user: "gone" }, /^-WRONGPASS[^\n]*\n$/],
    ["boss", { user: "nobody" }, /^-WRONGPASS[^\n]*\n$/],
    ["copy", { user: "app" }, /^-NOPERM .* ACL SETUSER\r\n$/],
  ])("through the tunnel of %s, the login %j", (user, login, reply) => {
    const pair = Pair.ready({ setUp, credentials: [user, "secret"] });
    const client = pair.open(login);
    const text = client.say(whoAmI);
    expect(text).toMatch(reply);
    expect(client.link.end).toBe(text.startsWith("-") ? "closed" : undefined);
    expect(pair.primary.clients.size).toBe(text.startsWith("-") ? 2 : 3);
    expect(pair.admin.say("ACL LOG").includes("auth")).toBe(text.startsWith("-WRONGPASS"));
  });

  test.each(["-acl", "off"])("a node is no longer believed after %s", (rule) => {
    const pair = Pair.ready({ setUp, credentials: ["boss", "secret"] });
    pair.admin.say(`ACL SETUSER boss ${rule}`);
    expect(pair.open({ user: "app" }).say(whoAmI)).toStartWith("-NOPERM");
  });

  test.each([
    ["127.0.0.1:5", "127.0.0.1:9", true],
    ["10.0.0.1:5", "127.0.0.1:9", false],
    ["127.0.0.1:5", "10.0.0.2:9", false],
  ])("a client at %s through a node at %s is local: %p", (address, entryAddress, isLocal) => {
    const pair = Pair.ready({ entryAddress });
    pair.primary.configuration.overwrite("enable-debug-command", "local");
    expect(pair.open(undefined, address).say("DEBUG SET-ACTIVE-EXPIRE 1") === "+OK\r\n").toBe(
      isLocal,
    );
  });
});

describe("among the primary's clients", () => {
  test("carried ones have their own address, and can be unblocked and killed", () => {
    const pair = Pair.ready();
    const client = pair.open();
    const id = client.say("CLIENT ID\r\nBRPOP k 0").slice(1, -2);
    expect(pair.admin.say(`CLIENT LIST ID ${id}`)).toContain(
      " addr=10.0.0.1:5000 laddr=10.0.0.2:7000 ",
    );
    expect(pair.admin.say("CLIENT LIST TYPE tunnel")).toMatch(/addr=127.0.0.1:9 .* flags=F /);
    expect(pair.admin.say("INFO clients")).toContain("blocked_clients:1\r\n");
    pair.admin.say(`CLIENT UNBLOCK ${id}`);
    expect(client.say()).toBe("*-1\r\n");
    expect(pair.admin.say("CLIENT KILL TYPE normal")).toBe(":1\r\n");
    pair.settle();
    expect([client.link.end, pair.tunnel.isReady]).toEqual(["destroyed", true]);
  });

  test("SKIPME spares the caller's tunnel", () => {
    const pair = Pair.ready();
    expect(pair.open().say("CLIENT KILL USER default")).toBe(":1\r\n");
    expect(pair.tunnel.isReady).toBe(true);
  });

  test("maxclients counts them", () => {
    const pair = Pair.ready();
    pair.primary.configuration.overwrite("maxclients", 3n);
    expect(pair.open().say("PING")).toBe("+PONG\r\n");
    expect(pair.open().say("PING")).toBe("-ERR max number of clients reached\r\n");
    expect(pair.admin.say("INFO stats")).toContain("rejected_connections:1\r\n");
  });

  test("timeout closes them, but not the tunnel", () => {
    const pair = Pair.ready({ setUp: ["CONFIG SET timeout 1"] });
    const client = pair.open();
    client.say("PING");
    for (const each of pair.primary.clients) each.lastActiveMs -= 5000;
    pair.primary.cron.tick();
    pair.settle();
    expect([client.link.end, pair.tunnel.isReady]).toEqual(["destroyed", true]);
  });

  test("a pause holds their writes, but not the tunnel", () => {
    const pair = Pair.ready();
    pair.admin.say("CLIENT PAUSE 100000 WRITE");
    const writer = pair.open();
    expect([writer.say("INCR n"), pair.open().say("GET n")]).toEqual(["", "$-1\r\n"]);
    pair.admin.say("CLIENT UNPAUSE");
    expect(writer.say()).toBe(":1\r\n");
  });

  test.each(['client-output-buffer-limit "normal 150000 0 0"', "maxmemory-clients 150000"])(
    "%s does not apply to the tunnel",
    (setting) => {
      const pair = Pair.ready({ setUp: ["SETRANGE k 99999 x", `CONFIG SET ${setting}`] });
      const clients = [pair.open(), pair.open()];
      for (const client of clients) client.write("GET k\r\n");
      pair.runTurn();
      pair.primary.execution.receive(pair.carrier, Buffer.from(pair.toPrimary.take(), "latin1"));
      pair.runTurn();
      expect(pair.toEntry.pendingBytes).toBeGreaterThan(200_000);
      pair.primary.cron.tick();
      expect(clients.map((client) => client.say().length)).toEqual([100_011, 100_011]);
    },
  );
});

test("a write that the disk refuses gets no reply, but a read in the same turn does", () => {
  const pair = Pair.ready();
  const writer = pair.open();
  const reader = pair.open();
  const { barrier } = pair.primary.journal;
  writer.say("CLIENT SETNAME writer");
  writer.write("SET k 1\r\n");
  reader.write("PING\r\n");
  barrier.isActive = true;
  barrier.log = { isDirty: true, hasFailed: false, syncNow: () => false };
  for (const client of pair.primary.clients)
    if (client.name === "writer") barrier.noteWriter(client);
  pair.runTurn();
  pair.primary.execution.receive(pair.carrier, Buffer.from(pair.toPrimary.take(), "latin1"));
  expect([writer.say(), writer.link.end, reader.say()]).toEqual(["", "destroyed", "+PONG\r\n"]);
  expect(pair.admin.say("GET k")).toBe("$1\r\n1\r\n");
});

describe("the tunnel ends at", () => {
  const opening = utf8('["",""]');
  const data = new Uint8Array(payloadBytesMax).fill(10);
  test.each<[string, (writer: FrameWriter) => void]>([
    ["an unknown frame", (writer) => writer.add(99, 1)],
    ["an ID that is in use", (writer) => writer.addPayload(FrameType.Open, 1, opening, 0, 7)],
    ["an invalid opening", (writer) => writer.addPayload(FrameType.Open, 2, opening, 0, 6)],
    ["too much credit", (writer) => writer.add(FrameType.Credit, 1, 1)],
    [
      "data without credit",
      (writer) => {
        for (let sent = 0; sent < 2 * windowBytes; sent += data.length) {
          writer.addPayload(FrameType.Data, 1, data, 0, data.length);
        }
      },
    ],
  ])("%s", (_, write) => {
    const pair = Pair.ready();
    pair.open().say("BRPOP k 0");
    const writer = new FrameWriter();
    write(writer);
    pair.toPrimary.send(writer.bytes, 0, writer.length);
    pair.settle();
    expect([pair.primary.clients.size, pair.tunnel.isReady]).toEqual([1, false]);
  });
});
