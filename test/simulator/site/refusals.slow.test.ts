/** An operator follows the advice in the refusals of `atoll up --join` and `atoll leave`. `recover` checks the data. */
import { expect, test } from "bun:test";
import { matchFolder, writeBoxFile } from "../../../src/box/folder.ts";
import { boxOptions, folders } from "../../support/site/box-folder.ts";
import type { SimBox } from "./box.ts";
import { switchOff } from "./faults.ts";
import { settlingMaxMs } from "./settling.ts";
import { Site } from "./site.ts";
import { nodeTimeoutMs, SiteWorld } from "./world.ts";

const newFolder = folders();

function founded(hosts: number, witnesses: number, shape = {}): Site {
  const site = new Site(new SiteWorld({ seed: 1 }), { hosts, witnesses, shape });
  // A stored record holds only whole numbers of bytes.
  for (const box of site.boxes) box.memoryBytes = Math.floor(box.memoryBytes);
  site.found();
  return site;
}

/** Returns what `atoll up` says if the box is started in its other role. */
function roleRefusal({ settings: { isWitness }, record }: SimBox) {
  const directory = newFolder();
  writeBoxFile(directory, { ...boxOptions(), isWitness }, record);
  return matchFolder(directory, { ...boxOptions(), isWitness: !isWitness });
}

function restartEmptyInOtherRole(site: Site, box: SimBox): void {
  box.emptyDisk();
  box.hasEnded = false;
  box.settings.isWitness = !box.settings.isWitness;
  site.recover();
  expect(box.nodes.some(({ isEmptyPrimary }) => !isEmptyPrimary)).toBe(!box.settings.isWitness);
}

function join(site: Site, isWitness: boolean): void {
  site.add(isWitness);
  site.recover();
}

function leave(site: Site, box: SimBox): void {
  expect(box.submit({ kind: "leave" })).toBeUndefined();
  site.world.until("the box has left", settlingMaxMs, () => box.hasEnded);
  site.recover();
}

const nameOf = (box: SimBox): string => box.keeper.report().name;

function dismiss(site: Site, name: string, losesData = false) {
  site.world.run(5 * nodeTimeoutMs);
  return site.boxes[0].submit({ kind: "dismiss", name, losesData });
}

function lose(site: Site, box: SimBox): string {
  const name = nameOf(box);
  switchOff(box);
  site.dead.set(box, name);
  site.noteLoss();
  return name;
}

test.each([{}, { shards: 1 }])(
  "in a site with %j, a witness gets data, and the reverse",
  (shape) => {
    const site = founded(2, 1, shape);
    const [host, , box] = site.boxes;
    expect(roleRefusal(host)).toEndWith("a site needs two boxes that are not witnesses");
    expect(roleRefusal(box)).toContain("start it without --witness in an empty directory");
    restartEmptyInOtherRole(site, box);

    expect(roleRefusal(box)).toMatch(/let a witness .* join, and then run atoll leave/);
    join(site, true);
    leave(site, box);
  },
);

test("the third box leaves once a fourth has joined, and returns as a witness", () => {
  const site = founded(3, 0, { shards: 1 });
  const box = site.boxes[2];
  expect(box.submit({ kind: "leave" })).toStartWith("let another box join first");
  expect(dismiss(site, nameOf(box))).toContain("on that box, but let another box join first");
  join(site, false);
  expect(dismiss(site, nameOf(box))).toEndWith("run atoll leave on that box");
  expect(roleRefusal(box)).toContain("run atoll leave, and join again with an empty directory");
  leave(site, box);
  restartEmptyInOtherRole(site, box);
});

test("only a witness can relieve a witness whose vote is needed", () => {
  const site = founded(3, 1, { shards: 1, replicas: 1 });
  const witness = site.boxes[3];
  expect(roleRefusal(witness)).toContain("The site needs this box in its present role");
  expect(witness.submit({ kind: "leave" })).toMatch(/^let a witness join first: .*replace it$/);
  join(site, true);
  leave(site, witness);
});

test("a box with a bad disk is removed from another box", () => {
  const site = founded(4, 0, { shards: 1 });
  const box = site.boxes.slice(1).find(({ nodes }) => !nodes[0].isEmptyPrimary);
  box.diskTrouble = "has a full disk";
  site.world.run(2 * nodeTimeoutMs);
  const [, name] = /run atoll leave --box (\S+) on another box/.exec(box.submit({ kind: "leave" }));
  site.world.until("it has no primary", settlingMaxMs, () => box.nodes[0].slotCount === 0);
  lose(site, box);
  expect(dismiss(site, name)).toBeUndefined();
  site.recover();
});

test("half of the boxes are given up after another has joined, and their slots only with --lose-data", () => {
  const site = founded(4, 0, { replicas: 0 });
  const names = site.boxes.slice(2).map((box) => lose(site, box));
  expect(dismiss(site, names[0])).toEndWith("let more boxes join first");
  site.add().start();
  expect(dismiss(site, names[0])).toContain("add --lose-data");
  for (const name of names) expect(dismiss(site, name, true)).toBeUndefined();
  site.recover();
});
