import { expect, test } from "bun:test";
import { latin1 } from "../../../../src/base/bytes/bytes.ts";
import {
  checkClusterConfig,
  withClusterChecksum,
} from "../../../../src/cluster/file/nodes-conf-check.ts";
import { parseClusterConfig } from "../../../../src/cluster/file/nodes-conf-read.ts";

const ids = [..."abc"].map((letter) => letter.repeat(40));
const line = `${ids[0]} 10.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-16383\n`;
const usual = `${line}vars currentEpoch 3 lastVoteEpoch 3\n`;
const durable = usual.replace(/\n$/, ` durable 1,${ids[0]},1,1,1,${ids.join(":")}\n`);

test.each([
  ["a file of Redis", usual, false, "good"],
  ["a file without variables", line, false, "good"],
  ["an edited file of a site", withClusterChecksum(usual).replace("10.0", "10.1"), false, "edited"],
  [
    "a file of a site with zeros for its slots",
    withClusterChecksum(usual).replace("0-16383", "\0".repeat(7)),
    false,
    "damaged",
  ],
  ["a cut file of a site", withClusterChecksum(usual).replace(/vars cu.*/s, ""), false, "damaged"],
  [
    "one without its checksum",
    withClusterChecksum(usual).replace(/vars ch.*\n/, ""),
    false,
    "edited",
  ],
  ["a file from before the durable mode", usual, true, "good"],
  ["a durable file of 0.2.0", durable, false, "good"],
  ["one without its last line", line, true, "damaged"],
  ["one that ends within it", usual.trimEnd(), true, "damaged"],
  ["one with a changed term", durable.replace(",1,1,1,", ",9,1,1,"), false, "damaged"],
  [
    "an edited durable file",
    withClusterChecksum(durable).replace("10.0", "10.1"),
    false,
    "damaged",
  ],
])("%s", (_, text, wantsDurable, kind) => {
  const { config } = parseClusterConfig(latin1(text));
  expect(checkClusterConfig(text, config, { wantsDurable, isInSite: true }).kind).toBe(kind);
});

test("a changed bit does not end the durable mode of a node that has no directive for it", () => {
  const text = withClusterChecksum(durable).replace("durable", "durabld");
  const { config } = parseClusterConfig(latin1(text));
  const place = { wantsDurable: false, isInSite: false };
  expect(checkClusterConfig(text, config, place).kind).toBe("damaged");
});
