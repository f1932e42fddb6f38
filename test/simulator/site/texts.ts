/**
 * Simulates operators who change the site's shared configuration on all sides of network partitions. Each change
 * appends a unique word.
 */
import type { SimBox } from "./box.ts";
import { befall, outages } from "./faults.ts";
import { demand } from "./rules.ts";
import type { Site } from "./site.ts";

export function texts(site: Site): void {
  const { world, boxes } = site;
  const { prng } = world;
  const words = new Map<string, string>();
  const confirmed = new Set<string>();
  const refused = new Set<string>();
  const edit = (box: SimBox): string => {
    const word = `<${words.size}>`;
    const earlier = [...confirmed];
    const id = box.edit((text) => {
      const lost = earlier.find((each) => !text.includes(each));
      demand(lost === undefined, () => `${box.name} changes a text without ${lost}`);
      return text + word;
    });
    if (id !== undefined) words.set(id, word);
    return word;
  };
  for (const box of boxes) {
    // The text needs no nodes, which would take most of the time.
    box.startNodes = () => undefined;
    box.learnsOnlyFromAnswers = prng.chance(0.2);
    box.onEdited = ({ id, problem }) => {
      if (problem === undefined) confirmed.add(words.get(id));
      else if (problem.includes("Nothing has changed")) refused.add(words.get(id));
    };
    box.start();
  }
  world.until("all boxes know each other", 20_000, () =>
    boxes.every(({ record }) => record?.site.members.length === boxes.length),
  );
  if (prng.chance(0.1)) {
    // No box starves while all have changes all the time.
    for (let count = 0; count < 30; count++) {
      for (const box of boxes) edit(box);
      world.run(300);
    }
    world.until("all changes are confirmed", 8000, () => confirmed.size === words.size);
  }
  for (let count = 2 + prng.below(6); count > 0; count--) {
    for (let edits = prng.below(4); edits > 0; edits--) edit(prng.pick(boxes));
    world.run(prng.below(500));
    befall(site, outages, 1, prng.pick([100, 1000, 3000]));
  }
  world.heal();
  for (const box of boxes) box.start();
  const last = edit(prng.pick(boxes));
  const textOf = ({ record }: SimBox): string => record?.shared?.text ?? "";
  world.until(
    "all boxes have one text",
    15_000,
    () => confirmed.has(last) && new Set(boxes.map(textOf)).size === 1,
  );
  for (const word of words.values()) {
    const count = textOf(boxes[0]).split(word).length - 1;
    const allowed = confirmed.has(word) ? [1] : refused.has(word) ? [0] : [0, 1];
    demand(allowed.includes(count), () => `the text has ${word} ${count} times`);
  }
}
