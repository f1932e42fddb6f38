/**
 * A default site of any shape loses power. Some boxes come back with damaged, deleted or old files, and the boxes boot
 * minutes apart. No client may see less than was confirmed, except in slots whose loss the operator has accepted.
 */
import { Life, shapes } from "../modes/schedules.ts";
import type { SeedResult } from "../random.ts";
import type { SimBox } from "../site/box.ts";
import { switchOff } from "../site/faults.ts";
import type { BoxNode } from "../site/node.ts";
import { demand } from "../site/rules.ts";
import { isHealthy, settlingMaxMs } from "../site/settling.ts";
import { slotsGivenUp } from "./ledger.ts";
import { Operator } from "./operator.ts";
import { Shelf } from "./shelf.ts";

const layouts = [
  shapes.oneBox,
  { ...shapes.oneBox, growsToTwo: true },
  { ...shapes.oneBox, growsToTwo: true },
  shapes.witness,
  shapes.threeBoxes,
  shapes.threeShards,
];

const logOf = (node: BoxNode) => node.data["log"];

/** Each fault is one that the node can notice. A disk that is set back as a whole looks like one that is not. */
const faults = {
  "loses its log": (node: BoxNode) => node.loseData(),
  "loses its folder": (node: BoxNode) => node.box.emptyNode(node),
  "loses a write inside its log": (node: BoxNode) => {
    const { disk } = logOf(node);
    for (const [path, { text }] of disk.files) {
      const checked = text.slice(0, text.indexOf("\n", text.lastIndexOf("#SUM:")) + 1);
      const last = [...checked.matchAll(/\*2\r\n\$5\r\nWRITE\r\n\$\d\r\n\d+\r\n/g)].at(-1);
      if (last === undefined || path !== [...disk.files.keys()].findLast(isIncrement)) continue;
      const gap = `${"#".repeat(last[0].length - 2)}\r\n`;
      disk.damage(
        path,
        checked.slice(0, last.index) + gap + checked.slice(last.index + gap.length),
      );
    }
  },
  "gets the log of an earlier term": (node: BoxNode, oldLogs) => {
    const { disk } = logOf(node);
    node.loseData();
    for (const [path, text] of oldLogs.get(node) ?? []) disk.replaceNow(path, text);
  },
};

const isIncrement = (path: string): boolean => path.endsWith(".incr.aof");

export async function runBadFilesSeed(seed: number): Promise<SeedResult> {
  const layout = { ...layouts[seed % layouts.length], hasNoSettings: true };
  const life = new Life(seed, layout);
  const { world } = life;
  const startMs = world.nowMs;
  const story = layout.growsToTwo && seed % 5 === 0 ? liveFromOldImage : live;
  const error = await story(life, layout.growsToTwo).catch((thrown) => thrown);
  world.note(`--- this was: ${JSON.stringify(layout)}`);
  return { simulation: world, simulatedMs: world.nowMs - startMs, error };
}

function found(life: Life, growsToTwo: boolean): void {
  const { world, site } = life;
  life.found();
  if (!growsToTwo) return;
  life.join();
  world.until("the second box has joined", settlingMaxMs, () => site.members.length === 2);
  life.settle();
}

/**
 * The first of two boxes starts from an image of its whole disk, and the second starts late. The first cannot know
 * that its data is old, but no client writes meanwhile, so nothing may be lost.
 */
async function liveFromOldImage(life: Life): Promise<void> {
  const { world, site, history } = life;
  found(life, true);
  const [first] = site.boxes;
  const [node] = first.nodes;
  const { record } = first;
  const nodesFile = node.written;
  const logs = [...logOf(node).disk.files].map(([path, { text }]) => [path, text]);
  for (let restarts = world.prng.below(3); restarts > 0; restarts--) {
    site.members.forEach(switchOff);
    life.settle();
  }
  world.run(1000);
  life.awaitWrite();

  site.members.forEach(switchOff);
  world.note(`--- ${first.name} gets an old image of its disk`);
  first.record = record;
  node.disk = nodesFile;
  faults["gets the log of an earlier term"](node, new Map([[node, logs]]));
  node["write"] = () => {};
  history.isPromised = false;
  world.heal();
  first.start();
  world.run(world.prng.pick([40_000, 130_000]));
  for (const box of site.members) box.start();
  world.run(20_000);
  delete node["write"];
  history.isPromised = true;
  life.settle();
}

async function live(life: Life, growsToTwo = false): Promise<void> {
  const { world, site, history } = life;
  const { prng } = world;
  found(life, growsToTwo);
  const boxes = site.members;
  boxes.forEach(switchOff);
  const oldLogs = new Map(
    site.nodes.map((node) => [
      node,
      [...logOf(node).disk.files].map(([path, { text }]) => [path, text]),
    ]),
  );
  life.settle();
  world.run(prng.below(2000));

  const suspect = prng.chance(0.7) ? life.primaryBox : prng.pick(boxes);
  boxes.forEach(switchOff);
  const victims = prng.chance(0.5) ? [suspect] : boxes.filter(() => prng.chance(0.7));
  for (const node of victims.flatMap(({ nodes }) => nodes)) {
    const [name, fault] = prng.pick(Object.entries(faults));
    world.note(`--- ${node.name} ${name}`);
    logOf(node).mayBeDamaged = true;
    fault(node, oldLogs);
  }
  world.heal();
  const isVictimFirst = prng.chance(0.7);
  const rank = (box: SimBox): number => Number(victims.includes(box) !== isVictimFirst);
  for (const box of boxes.toSorted((left, right) => rank(left) - rank(right))) {
    box.start();
    world.run(prng.pick([300, 5000, 40_000, 130_000]));
  }

  const ledger = {
    lastWrites: [],
    giveUp: (output: string) => {
      demand(victims.length > 0, () => "a loss is announced although no file is bad");
      for (const slot of slotsGivenUp(output)) history.seen.delete(slot);
    },
  };
  const operator = new Operator(world, new Shelf(site), ledger);
  if (!isHealthy(boxes)) await operator.followAdvice(true, () => {});
  life.awaitWrite();
}
