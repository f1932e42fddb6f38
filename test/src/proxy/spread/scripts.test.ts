import { beforeEach, expect, test } from "bun:test";
import { type SlowLink, SpreadRig } from "../../../support/spread-rig.ts";

// The keys a, b and c are at the owners A, B and C.
let rig: SpreadRig;
let client: SlowLink;
beforeEach(() => {
  rig = new SpreadRig();
  client = rig.open();
});

const name = new Bun.CryptoHasher("sha1").update("return").digest("hex");
const call = `EVALSHA ${name} 1 a`;

async function evaluate() {
  await rig.say(client, "EVAL return 1 b");
  await rig.answer("B", ":1\r\n");
}

test("a script is loaded once on a link, and again after SCRIPT FLUSH", async () => {
  for (let round = 0; round < 2; round++) {
    await evaluate();
    await rig.say(client, call, call);
    expect(await rig.answer("A", "+OK\r\n:1\r\n:1\r\n")).toEqual([
      "SCRIPT LOAD return",
      call,
      call,
    ]);
    rig.admin("SCRIPT FLUSH");
  }
});

test("a transaction loads it once, too", async () => {
  await evaluate();
  await rig.say(client, "MULTI", call, call, "EXEC");
  expect(rig.end("A").take()).toEqual(["SCRIPT LOAD return", "MULTI", call, call, "EXEC"]);
});
