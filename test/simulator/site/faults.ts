/** What may happen to a site, and what its operator may ask of it at any moment. */
import type { SimBox } from "./box.ts";
import type { Box } from "./node.ts";
import type { Site } from "./site.ts";

export type Event = (site: Site, box: SimBox) => void;

const other = ({ world, members }: Site): SimBox => world.prng.pick(members);

/** An emptied box that waits to be admitted has a record, but nothing of the site. */
const isAdmitted = ({ record }: SimBox): boolean => record !== undefined && !record.isApplicant;

export function switchOff(box: SimBox): void {
  box.isOff = true;
  box.stop();
}

export const outages: Readonly<Record<string, Event>> = {
  crash: (_, box) => box.stop(),
  "loss of power": (_, box) => switchOff(box),
  "crash and restart": (_, box) => {
    box.stop();
    box.start();
  },
  "all start": ({ members }) => {
    for (const box of members) box.start();
  },
  "a node dies": ({ world: { prng } }, box) => {
    if (box.nodes.length > 0) box.killNode(prng.pick(box.nodes), prng.below(3000));
  },
  "cut off from all": ({ world, members }, box) => {
    for (const each of members) if (each !== box) world.network.block(box, each);
  },
  "cut off from one": (site, box) => {
    const peer = other(site);
    if (peer !== box) site.world.network.block(box, peer);
  },
  "not heard by one": (site, box) => {
    const peer = other(site);
    if (peer !== box) site.world.network.blockOneWay(box, peer);
  },
  "two halves": ({ world, members }) => {
    const half = members.filter(() => world.prng.chance(0.5));
    for (const left of half) {
      for (const right of members) if (!half.includes(right)) world.network.block(left, right);
    }
  },
  "cannot call one": (site, box) => site.world.wall(box, other(site)),
  "cannot be called": ({ world, members }, box) => {
    for (const each of members) world.wall(each, box);
  },
  "loss and delay": ({ world: { network, prng } }) => {
    network.loss = prng.below(10) / 100;
    network.delayMaxMs = 20 + prng.below(80);
  },
  "steps fail, and boxes crash between effects": ({ world: { faults } }) => {
    faults.stepFailure = 0.3;
    faults.crashBetweenEffects = 0.05;
  },
  healing: ({ world }) => world.heal(),
};

export const losses: Readonly<Record<string, Event>> = {
  "empty disk": (site, box) => {
    // One box of the list keeps its files.
    const founders = site.members.filter((each) => each !== box && site.isListed(each));
    if (box.record !== undefined && !founders.some(isAdmitted)) return;
    box.emptyDisk();
    site.noteLoss();
    if (site.world.prng.chance(0.7)) box.start();
  },
};

export const nodeLosses: Readonly<Record<string, Event>> = {
  "a node loses its folder": (site, box) => {
    if (box.nodes.length > 0) box.emptyNode(site.world.prng.pick(box.nodes));
    site.noteLoss();
  },
};

export const deaths: Readonly<Record<string, Event>> = {
  "dies for good": (site, box) => {
    const name = box.keeper?.report().name;
    if (name === undefined || box.record === undefined || site.dead.size > 0) return;
    if (!site.members.some((each) => each !== box && site.isListed(each) && isAdmitted(each)))
      return;
    switchOff(box);
    site.dead.set(box, name);
    for (const { cluster, id } of box.nodes) cluster.invariants.dropClaims(id);
    site.noteLoss();
  },
};

export const moves: Readonly<Record<string, Event>> = {
  "another address": (site, box) => {
    // A list of addresses must lead new boxes to the site.
    if (!site.hasNames && site.boxes.some((each) => site.isListed(each) === each.hasEnded)) return;
    box.stop();
    box.ip = site.world.newAddress();
    box.start();
  },
  "swapped addresses": (site, box) => {
    const peer = other(site);
    for (const each of [box, peer]) each.stop();
    [box.ip, peer.ip] = [peer.ip, box.ip];
    for (const each of [box, peer]) each.start();
  },
  "all lose power, and get other addresses": (site) => {
    const { world, members, hasNames } = site;
    for (const box of members) switchOff(box);
    const ips = members.map(({ ip }) =>
      hasNames && world.prng.chance(0.5) ? world.newAddress() : ip,
    );
    for (const [i, box] of members.entries()) box.ip = ips.at(i - 1) as string;
    for (const box of members) {
      box.start();
      world.run(world.prng.below(500));
    }
  },
};

export const wishes: Readonly<Record<string, Event>> = {
  "a box joins": (site) => {
    if (site.mayGrow) site.add().start();
  },
  leaves: (site, box) => {
    // New boxes find the site by those of the list.
    const { released } = site.world.rules;
    const stays = (each: SimBox): boolean =>
      each !== box && each.record !== undefined && !released.has(each.record.id);
    if (site.members.some((each) => site.isListed(each) && stays(each)))
      box.submit({ kind: "leave" });
  },
  "all stay": ({ members }) => {
    for (const box of members) box.submit({ kind: "stay" });
  },
  restarts: (_, box) => box.submit({ kind: "restart" }),
};

/** Until all is healed, some steps are hit by an outage as they run, mostly on their own box. */
export function ambush(site: Site): void {
  const { world } = site;
  const strike = (box: Box): void => {
    if (world.onStep !== onStep) return;
    const [name, event] = world.prng.pick(Object.entries(outages));
    const own = world.prng.chance(0.5) && site.members.find((each) => each === box);
    const victim = own || other(site);
    world.note(`--- ${victim.name}, during a step: ${name}`);
    event(site, victim);
    world.after(world.prng.below(3000), () => {
      if (world.onStep !== onStep) return;
      world.heal();
      world.onStep = onStep;
      for (const each of site.members) each.start();
    });
  };
  const onStep = (box: Box): void => {
    if (world.prng.chance(0.4)) world.after(world.prng.below(600), () => strike(box));
  };
  world.onStep = onStep;
}

/** Lets some of these events happen, each to a random box, and with a random time after it. */
export function befall(
  site: Site,
  events: Readonly<Record<string, Event>>,
  count: number,
  pauseMaxMs: number,
): void {
  const { world } = site;
  for (let i = 0; i < count; i++) {
    const [name, event] = world.prng.pick(Object.entries(events));
    const box = other(site);
    world.note(`--- ${box.name}: ${name}`);
    event(site, box);
    world.run(world.prng.below(pauseMaxMs));
  }
}
