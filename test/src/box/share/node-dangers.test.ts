import { expect, test } from "bun:test";
import { parseSiteConfig } from "../../../../src/box/share/config.ts";
import { answerShare } from "../../../../src/box/share/requests.ts";

const MB = 2 ** 20;
const cache = "maxmemory-policy allkeys-lru";

/**
 * Returns the refusal of a command. Box a has the primary, and b its replica; both use 99 of 100 MB. `own` has the
 * site.conf of each box, `node` overrides the figures of both nodes, and `box` those of both boxes.
 */
async function refusalOf(text: string, command: string, { own = [], node = {}, box = {} } = {}) {
  const roles = [
    { id: "a", slots: [{ first: 0, last: 9 }] },
    { id: "b", slots: [], primaryId: "a", isSynchronized: true },
  ];
  const boxes = roles.map((role, at) => {
    const { settings } = parseSiteConfig(own[at] ?? "");
    const evicts = /-lru/.test(settings.get("maxmemory-policy") ?? text);
    return {
      shown: role.id,
      shareBytes: (200 + 100 * at) * MB,
      ownSettings: [...settings].map(([name, value]) => ({ name, value })),
      ownDirectives: [...settings.keys()],
      nodes: [{ ...role, usedBytes: 99 * MB, limitBytes: 100 * MB, evicts, site: {}, ...node }],
      ...box,
    };
  });
  const [kind, ...words] = command.split(" ");
  const host = {
    text,
    usersOfBoxes: () => [],
    ownDirectives: [],
    refreshBoxes: async () => undefined,
    runningBoxes: () => boxes,
    edit: async (change) => change(text).refusal,
  };
  return (await answerShare({ kind, words, text: words.join(" ") }, host)).refusal;
}

const stretched = { node: { usedBytes: 250 * MB, limitBytes: 280 * MB } };
const unguarded = "min-replicas-max-lag 0";

test.each([
  [cache, "noeviction", {}, "99 MiB of 100 MiB, so with maxmemory-policy noeviction it refuses"],
  [cache, "noeviction", { own: [cache] }, "after a failover to b, a primary uses"],
  [cache, "noeviction", { own: [cache, cache], box: { ownDirectives: [] } }, "refuses writes"],
  [cache, "noeviction", { box: { ownSettings: undefined } }, "refuses writes"],
  [`maxmemory ${280 * MB}`, "0", stretched, "the site's own limit of 200 MiB it refuses writes"],
  [unguarded, "10", { own: ["min-replicas-to-write 2"] }, "min-replicas-to-write 2 stops writes"],
  ["cluster-require-full-coverage no", "yes", {}, "stops all shards"],
])(
  "set, unset and apply ask alike when %s returns to %s, with %j",
  async (line, usual, site, danger) => {
    const [name] = line.split(" ");
    for (const command of [`set ${name} ${usual}`, `unset ${name}`, "apply # none"])
      expect(await refusalOf(line, command, site), command).toContain(danger);
  },
);

test.each([
  ["", `set ${cache}`, {}, "it deletes keys. If"],
  [cache, "set maxmemory-policy volatile-lru", {}, "refuses writes when none is left"],
  ["maxmemory-policy volatile-lru", `set ${cache}`, {}, "it deletes keys. If"],
  ["", "set maxmemory-policy noeviction", { node: { evicts: true } }, "refuses writes"],
  ["", "set maxmemory 50mb", { own: [cache, cache] }, "it deletes keys"],
  ["", "set maxmemory 400mb", { own: [`maxmemory ${100 * MB}`] }, "the memory of b fits"],
  ["", "set min-replicas-to-write 1", { node: { isSynchronized: false } }, "stops writes"],
])("with %j, %s asks first in the site %j", async (text, command, site, danger) => {
  expect(await refusalOf(text, command, site)).toContain(danger);
});

const everywhere = (line: string) => ({ own: [line, line] });

test.each([
  [cache, "unset maxmemory-policy", everywhere(cache)],
  [cache, "unset maxmemory-policy", { node: { usedBytes: 50 * MB } }],
  [cache, "set maxmemory-policy allkeys-lfu", {}],
  [`maxmemory ${100 * MB}\n${cache}`, "unset maxmemory maxmemory-policy", {}],
  ["", "set maxmemory-policy noeviction", { node: { usedBytes: 101 * MB } }],
  ["", "set hz 20", { node: { evicts: true, site: { configuredBytes: 100 * MB } } }],
  ["", "set maxmemory 1mb", everywhere(`maxmemory ${100 * MB}`)],
  ["", "set ts-retention-follows-clock yes", everywhere("ts-retention-follows-clock no")],
  [`maxmemory ${280 * MB}\n${cache}`, "unset maxmemory", stretched],
  [unguarded, "set min-replicas-to-write 2", {}],
])("with %j, %s is harmless in the site %j", async (text, command, site) => {
  expect(await refusalOf(text, command, site)).toBeUndefined();
});
