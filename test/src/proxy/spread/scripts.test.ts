import { beforeEach, expect, test } from "bun:test";
import { replyTooLarge } from "../../../../assembly/abi.ts";
import { encodeCommand } from "../../../support/clients/resp-client.ts";
import { redirection, type SlowLink, SpreadRig } from "../../../support/plain/spread-rig.ts";

// The keys a, b and c are at the owners A, B and C.
let rig: SpreadRig;
let client: SlowLink;
beforeEach(() => {
  rig = new SpreadRig();
  client = rig.open();
});

const name = new Bun.CryptoHasher("sha1").update("return").digest("hex");
const call = `EVALSHA ${name} 1 a`;

const ran = (reply: string) => `+OK\r\n+QUEUED\r\n*1\r\n${reply}`;

async function evaluate() {
  await rig.say(client, "EVAL return 1 b");
  await rig.answer("B", ran(":1\r\n"));
}

test("a script is loaded once on a link, and again after SCRIPT FLUSH", async () => {
  for (let round = 0; round < 2; round++) {
    await evaluate();
    await rig.say(client, call, call);
    expect(await rig.answer("A", `+OK\r\n${ran(":1\r\n").repeat(2)}`)).toEqual([
      "SCRIPT lOAd return",
      ...["MULTI", call, "EXEC", "MULTI", call, "EXEC"],
    ]);
    rig.admin("SCRIPT FLUSH");
  }
});

test("a transaction loads it once, too", async () => {
  await evaluate();
  await rig.say(client, "MULTI", call, call, "EXEC");
  expect(rig.end("A").take()).toEqual(["SCRIPT lOAd return", "MULTI", call, call, "EXEC"]);
});

const moved = redirection("MOVED", "a", "B");
const aborted = "-EXECABORT Transaction discarded because of previous errors.\r\n";

test.each([`+OK\r\n${moved}${aborted}`, `+OK\r\n+QUEUED\r\n${moved}`])(
  "the owner's refusal %j is followed",
  async (replies) => {
    await rig.say(client, "FCALL f 1 a");
    await rig.answer("A", replies);
    await rig.answer("B", ran(moved));
    expect(client.say()).toBe(moved);
  },
);

test("other errors of the owner do not show the transaction", async () => {
  await rig.say(client, call, call);
  const late = "-EXECABORT Transaction discarded because of: BUSY two\r\n";
  await rig.answer("A", `+OK\r\n-BUSY one\r\n${aborted}+OK\r\n+QUEUED\r\n${late}`);
  expect(client.say()).toBe("-BUSY one\r\n-BUSY two\r\n");
});

test("without a transaction, a refusal counts only if the probe has got it", async () => {
  rig.admin("ACL SETUSER default -multi");
  await rig.say(client, "EVAL text 1 a argument");
  await rig.answer("A", redirection("ASK", "a", "B").repeat(2));
  const sent = await rig.answer("B", `+OK\r\n$-1\r\n+OK\r\n${moved}`);
  expect(sent).toEqual(["ASKING", "EVAL  1 a", "ASKING", "EVAL text 1 a argument"]);
  expect(client.say()).toBe(moved);
});

test("a script whose reply the owner has cut is not sent again", async () => {
  await rig.say(client, call);
  await rig.answer("A", `+OK\r\n+QUEUED\r\n-${replyTooLarge}\r\n`);
  expect([client.say(), rig.end("A").take()]).toEqual([`-${replyTooLarge}\r\n`, []]);
});

test("a long script does not end WATCH, whose link it uses", async () => {
  await rig.say(client, "WATCH a");
  await rig.answer("A", "+OK\r\n");
  client.client?.receive(encodeCommand(["EVAL", "text", "1", "a", "x".repeat(1024 * 1024)]));
  await rig.settle();
  const sent = await rig.answer("A", "$-1\r\n:1\r\n");
  expect(sent.map((line) => line.split(" ")[0])).toEqual(["EVAL", "EVAL"]);
  expect(client.say()).toBe("+OK\r\n:1\r\n");
});

test("a script that a full owner refuses is tried again, unless a write has overtaken it", async () => {
  await rig.say(client, call, call, "DEL a", call);
  const full = `+OK\r\n-OOM full\r\n${aborted}`;
  await rig.answer("A", `${full}${full}:1\r\n${full}`);
  expect(client.say()).toBe("-OOM full\r\n-OOM full\r\n:1\r\n");
  expect(await rig.answer("A", "-NOSCRIPT\r\n:2\r\n")).toEqual(["EVALSHA  1 a", call]);
  expect(client.say()).toBe(":2\r\n");
});

test("an owner that marks the errors of scripts gets them without a guard", async () => {
  rig.logins = "manual";
  await rig.say(client, call, call);
  await rig.answer("A", "+OK\r\n*2\r\n+marks_script_errors\r\n:1\r\n");
  rig.logins = "accepted";
  expect(await rig.answer("A", `|0\r\n${moved}${moved}`)).toEqual([call, call]);
  expect([client.say(), rig.end("B").take()]).toEqual([moved, ["MULTI", call, "EXEC"]]);
});
