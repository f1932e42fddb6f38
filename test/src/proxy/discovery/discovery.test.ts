/** The protocol of a site's Sentinel port. */
import { expect, test } from "bun:test";
import { discoveryCommands } from "../../../../src/proxy/discovery/commands.ts";
import { DiscoverySession } from "../../../../src/proxy/discovery/session.ts";
import { parseReply } from "../../../support/clients/resp-client.ts";
import { TestLink } from "../../../support/plain/plain-front.ts";
import { conversations } from "../../../support/sentinel/conversations.ts";

const primary = { id: "p", host: "192.0.2.1", port: 6379, isDown: false, silentMs: 0 };
const other = { id: "o", host: "192.0.2.2", port: 26_379, isDown: true, silentMs: 9000 };

function connect(changes = {}) {
  const view = {
    name: "shop",
    ownId: "me",
    version: "7.4.0",
    boxCount: 3,
    nodeTimeoutMs: 5000,
    primary,
    otherSentinels: [other],
    ...changes,
  };
  const link = new TestLink();
  const session = new DiscoverySession(link, 7, discoveryCommands(), () => view);
  link.client = { receive: (chunk) => session.receive(chunk), close() {} };
  const ask = (line) => parseReply(Buffer.from(link.say(line)), 0).value;
  return { link, session, ask };
}

test("it names the plain port under its name only", () => {
  const { ask, link } = connect();
  expect(ask("SENTINEL get-master-addr-by-name shop")).toEqual(["192.0.2.1", "6379"]);
  expect(ask("sentinel GET-PRIMARY-ADDR-BY-NAME shop")).toEqual(["192.0.2.1", "6379"]);
  const fields = ask("SENTINEL MASTER shop");
  expect(fields.join(" ")).toMatch(
    /^name shop ip 192.0.2.1 port 6379 .*flags master .*num-other-sentinels 2 quorum 2 /,
  );
  expect(ask("SENTINEL MASTERS")).toEqual([fields]);
  expect(ask("SENTINEL SLAVES shop")).toEqual([]);
  expect(ask("SENTINEL SENTINELS shop")[0].join(" ")).toMatch(/ip 192.0.2.2 port 26379 .*s_down/);
  expect(ask("ROLE")).toEqual(["sentinel", ["shop"]]);
  expect(ask("INFO sentinel")).toMatch(/^# Sentinel.*status=ok,address=192.0.2.1:6379/s);
  expect(link.say("SENTINEL get-master-addr-by-name mymaster")).toBe("*-1\r\n");
  expect(link.say("SENTINEL MASTER mymaster")).toBe("-ERR No such master with that name\r\n");
  expect(link.say("SENTINEL MASTER")).toContain("wrong number of arguments for 'sentinel|master'");
});

test("a failed primary keeps its name and address, and is marked as down", () => {
  const { ask } = connect({ primary: { ...primary, isDown: true } });
  expect(ask("SENTINEL get-master-addr-by-name shop")).toEqual(["192.0.2.1", "6379"]);
  expect(ask("SENTINEL MASTERS")[0][9]).toBe("s_down,o_down,master,disconnected");
  expect(ask("INFO")).toContain("status=odown");
});

test.each([
  "SENTINEL FAILOVER shop",
  "SENTINEL MONITOR other 192.0.2.9 6379 2",
  "SENTINEL SET shop quorum 1",
  "PUBLISH +switch-master forged",
  "CLIENT LIST",
  "SHUTDOWN",
])("%s is refused", (line) => {
  expect(connect().link.say(line)).toStartWith("-NOPERM ");
});

test.each(["SENTINEL constructor", "CONFIG GET *", "GET key"])("%s is unknown", (line) => {
  expect(connect().link.say(line)).toStartWith("-ERR unknown ");
});

test.each(Object.entries(conversations))("%s gets no error", (_, lines) => {
  const { link } = connect();
  for (const line of lines) expect(link.say(line)).toMatch(/^[^-]/);
});

test("it describes the connection and its own commands", () => {
  const { link, ask, session } = connect();
  link.say("CLIENT SETINFO lib-name ioredis", "CLIENT SETNAME till");
  expect(session.settings.library).toBe("ioredis");
  expect(ask("CLIENT INFO")).toMatch(/^id=7 .*name=till .*lib-name=ioredis /);
  expect(ask("CLIENT CAPA redirect")).toBe("OK");
  expect(ask("CLIENT NO-TOUCH ON")).toBe("OK");
  expect(ask("COMMAND")).toHaveLength(ask("COMMAND COUNT"));
  expect(ask("COMMAND LIST")).toContain("sentinel|masters");
  expect(ask("SENTINEL HELP")).toContain("MASTERS");
  expect(link.say(`COMMAND INFO${" client".repeat(33)}`)).toStartWith("-NOPERM");
});

test("CLIENT REPLY drops replies", () => {
  const { link } = connect();
  expect(link.say("CLIENT REPLY SKIP", "PING a", "PING")).toBe("+PONG\r\n");
  expect(link.say("CLIENT REPLY OFF", "PING", "PING", "CLIENT REPLY ON")).toBe("+OK\r\n");
});

test("the greetings of libraries succeed with any password", () => {
  const { link } = connect();
  expect(link.say("AUTH one", "AUTH user two", "CLIENT SETINFO LIB-NAME x")).toBe(
    "+OK\r\n".repeat(3),
  );
  expect(link.say("HELLO 4")).toStartWith("-NOPROTO");
  expect(link.say("HELLO 3 AUTH default three")).toMatch(/^%6.*sentinel/s);
  expect(link.say("SENTINEL MASTER shop")).toStartWith("%");
  expect(link.say("QUIT", "PING")).toBe("+OK\r\n");
  expect(link.isClosed).toBe(true);
});

test("subscribers of the channel and of patterns are told of a switch", () => {
  const { link, session, ask } = connect();
  const published = () => {
    session.publishSwitch("shop", primary, { ...primary, host: "192.0.2.3" });
    return parseReply(Buffer.from(link.say()), 0)?.value;
  };
  const text = "shop 192.0.2.1 6379 192.0.2.3 6379";
  expect(ask("PSUBSCRIBE +sdown*")).toEqual(["psubscribe", "+sdown*", 1]);
  expect(published()).toBeUndefined();
  link.say("SUBSCRIBE +switch-master");
  expect(published()).toEqual(["message", "+switch-master", text]);
  expect(ask("PING")).toEqual(["pong", ""]);
  link.say("UNSUBSCRIBE", "PSUBSCRIBE *");
  expect(published()).toEqual(["pmessage", "*", "+switch-master", text]);
});

test("commands, subscriptions and unread replies are bounded", () => {
  const { link } = connect();
  expect(link.say(...Array(5000).fill("PING"))).toBe("+PONG\r\n".repeat(5000));
  expect(link.say(`SUBSCRIBE ${[...Array(65).keys()].join(" ")}`)).toStartWith(
    "-ERR This port allows 64",
  );
  expect(link.say(`SUBSCRIBE ${"x".repeat(257)}`)).toStartWith("-ERR This port allows 64");
  expect(link.say(`*9999\r\n${"$1\r\nx\r\n".repeat(5000)}`)).toContain("longer than 16384 bytes");
  expect(link.isClosed).toBe(true);
  const slow = connect().link;
  slow.pendingBytes = 64 * 1024;
  expect(slow.say("PING")).toBe("");
  expect(slow.isClosed).toBe(true);
});

test.each([
  ["subscribe +switch-master", true],
  ["auth secret; client setname till; subscribe +switch-master", true],
  ["client SETINFO LIB-NAME ioredis; subscribe +switch-master", true],
  ["SUBSCRIBE +switch-master", false],
  ["subscribe +switch-master; ping", false],
  ["subscribe +switch-master +slave-reconf-done", false],
  ["sentinel masters; subscribe +switch-master", false],
  ["client setinfo LIB-NAME go-redis; subscribe +switch-master", false],
])("after %j, the switch is delayed as for ioredis: %j", (lines, isDelayed) => {
  const { link, session } = connect();
  link.say(...lines.split("; "));
  expect(session.switchDelayMs > 0).toBe(isDelayed);
});
