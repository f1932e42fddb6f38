/** No name of a key, a prefix, a user or a host changes a cause. The errors come from real servers. */
import { describe, expect, test } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { uplinkCauses } from "../../../src/health/table/uplink-causes.ts";
import { recordedCode } from "../../../src/health/uplink.ts";
import { explainedBy } from "../../../src/health/uplink-text.ts";
import { readUplink, wordsOfUplink } from "../../../src/resp/uplink-info.ts";
import { CentreServers } from "../../../src/uplink-daemon/centre-servers.ts";
import { failing } from "../../../src/uplink-daemon/key-causes.ts";
import { Peer } from "../../../src/uplink-daemon/peer.ts";
import { describeWithLater } from "../../support/servers/later-servers.ts";
import { statusOf } from "../../support/tools/uplink-status.ts";
import { add, centre, centreLink, Sender, site, siteLink, useServers } from "./sender.ts";

const words = ["ORACLE", "NOPERM", "OOM", "WRONGTYPE", "WRONGPASS", "retention", "+ts.alter"];
const phrases = [
  ...words,
  "ERR no such key",
  ...Object.values(uplinkCauses).map(({ text }) => text),
];
const random = new Prng(1);
const names = [
  ...words.map((word) => ({ key: `r:${word}`, word })),
  ...Array.from({ length: 4 }, () => ({
    key: `${random.pick(phrases)} ${random.pick(phrases)}`,
    word: random.pick(words),
  })),
];

/** Returns the code that a node receives, and the one that the centre gets. */
function codesOf(found) {
  const sent = wordsOfUplink(statusOf("failing", explainedBy([found])));
  const status = readUplink((name) => sent[sent.indexOf(name) + 1]);
  return `${status.causes[0].code} ${recordedCode(status)}`;
}

/** Starts with one item waiting, and with a user named `word` at both ends. */
async function start({ key, word }, type) {
  await centre("CONFIG", "SET", "maxmemory", 0, "maxmemory-policy", "noeviction");
  for (const end of [site, centre]) {
    await end("FLUSHALL");
    await end("ACL", "SETUSER", word, "on", "nopass", "~*", "+@all");
  }
  for (const link of [siteLink, centreLink]) await link.send(["AUTH", word, "any"]);
  await (type === "stream" ? add(key, 1, 1) : site("TS.ADD", key, 1, 1));
  return new Sender(key, type, false, undefined, { prefix: `${word}:` });
}

async function sendOnce(sender) {
  await sender.ask();
  for (let visits = 0; visits < 3; visits++) await sender.visit();
  await sender.deliver();
}

const troubles = {
  "centre-full centre-full": () => centre("CONFIG", "SET", "maxmemory", 1),
  "wrong-type wrong-type": ({ track }) => centre("SET", track.copy.key, 1),
  "centre-denies centre-denies": (_, user) => centre("ACL", "SETUSER", user, "-@write", "+@hash"),
  "key-denied key-unreadable": (_, user) => site("ACL", "SETUSER", user, "resetkeys"),
  "key-evicted centre-evicts": async (sender) => {
    await sendOnce(sender);
    await centre("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
    await centre("DEL", sender.track.copy.key);
    sender.cut();
  },
};

function namesTests(centreOptions, types) {
  useServers({}, centreOptions);

  test.each(Object.keys(troubles))("the codes are %s, whatever the names", async (codes) => {
    for (const name of names) {
      for (const type of types) {
        const sender = await start(name, type);
        await troubles[codes](sender, name.word);
        await sendOnce(sender);
        const found = sender.cause ?? failing(sender, 0);
        expect(
          [found && codesOf(found), found?.subject],
          JSON.stringify([name, type, found]),
        ).toEqual([codes, name.key]);
      }
    }
  });
}

describe("with Atoll as the centre", () => namesTests({}, ["stream", "series"]));
describeWithLater(["redis8"], "with Redis 8 as the centre", () =>
  namesTests({ real: "redis8" }, ["stream"]),
);

test.each(words)("an error that quotes the host %s is no refused login", async (host) => {
  const accessTo = (address) => {
    throw new Error(`${address.host} has no certificate`);
  };
  const options = {
    address: { host: "127.0.0.1", port: 1 },
    accessTo,
    timeoutMs: 1,
    pauseMsMax: 1,
  };
  const servers = new CentreServers(options, { addresses: async () => [] }, () => undefined);
  const peer = new Peer({ host, port: 1 }, options, servers);
  await peer.open();
  expect(codesOf(peer.trouble)).toBe("centre-unreachable other");
  expect(peer.problem).not.toContain("user");
});
