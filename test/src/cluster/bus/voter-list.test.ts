import { expect, test } from "bun:test";
import { decodeMessage } from "../../../../src/cluster/bus/decode.ts";
import { encodeMessage } from "../../../../src/cluster/bus/encode.ts";
import {
  isNewerList,
  parseVoterList,
  voterListText,
} from "../../../../src/cluster/bus/voter-list.ts";
import { serializeClusterConfig } from "../../../../src/cluster/file/nodes-conf.ts";
import { parseClusterConfig } from "../../../../src/cluster/file/nodes-conf-read.ts";
import { a, b, me, ping, Teller, threePrimaries } from "../../../support/cluster/core.ts";

const list = { primaryId: a, epoch: 7, version: 3, ids: [a, b, me] };

test("a list is read from its text, also an empty one", () => {
  for (const each of [list, { ...list, ids: [] }]) {
    expect(parseVoterList(voterListText(each))).toEqual(each);
  }
});

const tooMany = Array.from({ length: 16 }, (_, i) => i.toString(16).repeat(40));

test.each([
  ["nothing", ""],
  ["no version", `${a},1`],
  ["a short primary", "abc,1,1"],
  ["a negative epoch", `${a},-1,1`],
  ["a version of 2^53", `${a},1,${2 ** 53}`],
  ["a short ID", `${a},1,1,abc`],
  ["an ID twice", `${a},1,1,${b},${b}`],
  ["too many IDs", `${a},1,1,${tooMany.join()}`],
])("no list: %s", (_, text) => {
  expect(parseVoterList(text)).toBeUndefined();
});

test("lists of one primary are ordered by epoch, then by version", () => {
  expect(isNewerList(list, list)).toBe(false);
  expect(isNewerList(list, { ...list, version: 2 })).toBe(true);
  expect(isNewerList(list, { ...list, epoch: 8, version: 1 })).toBe(false);
  expect(isNewerList(list, { ...list, epoch: 8, primaryId: b })).toBe(true);
  const twin = { ...list, ids: [a, b] };
  expect(isNewerList(list, twin)).not.toBe(isNewerList(twin, list));
});

test("nodes.conf keeps the list, and a damaged one is refused", () => {
  const file = serializeClusterConfig({ ...threePrimaries(), voterList: list });
  expect(parseClusterConfig(file)).toMatchObject({ config: { voterList: list } });
  expect(parseClusterConfig(file.subarray(0, -5))).toMatchObject({
    reason: "a malformed list of voters",
  });
});

test("a ping has the stance, and the list only for a node that has a stance", () => {
  const config = { ...threePrimaries(), voterList: list };
  const teller = new Teller(config, { asksForVotes: true }).connect();
  const reply = (changes: { stance?: "agrees" }): Uint8Array => {
    const sent = teller.hear(b, ping("ping"), changes).find((effect) => effect.kind === "send");
    return encodeMessage(sent!.message);
  };
  const bytes = reply({ stance: "agrees" });
  expect(decodeMessage(bytes)).toMatchObject({
    message: { stance: "asks", body: { extensions: { voters: list } } },
  });
  expect(decodeMessage(reply({}))).not.toHaveProperty("message.body.extensions.voters");
  bytes[bytes.length - 20] = 0x21;
  expect(decodeMessage(bytes)).toEqual({ reason: "pong: a malformed list of voters" });
});
