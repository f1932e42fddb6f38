/** Asynchronous sites of one shard that were founded by the previous release get one vote per box. */
import { expect, test } from "bun:test";
import { atollVersion, previousRelease } from "../../../src/base/version.ts";
import { switchOff } from "./faults.ts";
import { ReshapeChecks } from "./reshape-checks.ts";
import { settlingMaxMs } from "./settling.ts";
import { Site } from "./site.ts";
import { SiteWorld } from "./world.ts";

test.each([
  [3, 0, 3],
  [2, 1, 3],
  [5, 0, 3],
])(
  "%i boxes and %i witnesses keep their %i voters until the last box is upgraded",
  (hosts, witnesses, voterCount) => {
    const world = new SiteWorld({ seed: 1 });
    const site = new Site(world, { hosts, witnesses, shape: { shards: 1 } });
    for (const { settings } of site.boxes) settings.release = previousRelease;
    site.found();
    for (const box of site.boxes) {
      world.run(3000);
      expect(site.boxes.filter(({ record }) => record.site.voterlessIds)).toEqual([]);
      const primary = site.nodes.find(({ slotCount }) => slotCount > 0);
      expect(primary.core.context.electorate.voterCount).toBe(voterCount);
      box.stop();
      box.settings.release = atollVersion;
      site.recover();
    }
    const checks = new ReshapeChecks(site);
    world.until("each box has a vote", settlingMaxMs, () =>
      site.nodes.every(
        ({ state }) => state.keepsBoxVoters && state.boxVoterIds?.length === hosts + witnesses,
      ),
    );
    checks.stop();
    const { box } = site.nodes.find(({ slotCount }) => slotCount > 0);
    switchOff(box);
    world.until("a replica has taken over", settlingMaxMs, () =>
      site.nodes.some((node) => node.box !== box && node.serves(0)),
    );
    site.recover();
  },
  300_000,
);
