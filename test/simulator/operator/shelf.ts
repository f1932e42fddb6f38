/** The hardware of a simulated site. Each `SimBox` is one memory card, which the operator can take out and put back. */
import { SimBox } from "../site/box.ts";
import { switchOff } from "../site/faults.ts";
import type { Site } from "../site/site.ts";

/** The place of one box, with the card and the address that it had at first. */
export interface Bay {
  readonly original: SimBox;
  readonly ip: string;
  box: SimBox | undefined;
}

export class Shelf {
  readonly bays: Bay[];
  private spareCount = 0;

  constructor(private readonly site: Site) {
    this.bays = site.boxes.map((box) => ({ original: box, ip: box.ip, box }));
  }

  get running(): SimBox[] {
    return this.bays.flatMap(({ box }) => (box?.keeper ? box : []));
  }

  get vacant(): Bay[] {
    return this.bays.filter(({ box }) => box?.keeper === undefined);
  }

  takeOut(bay: Bay): void {
    const { box } = bay;
    if (box === undefined) return;
    const { boxes } = this.site.world;
    switchOff(box);
    boxes.splice(boxes.indexOf(box), 1);
    box.ip = "";
    bay.box = undefined;
    for (const { cluster, id } of box.nodes) cluster.invariants.dropClaims(id);
  }

  startEmpty(bay: Bay, hasNewAddress: boolean): void {
    const { world } = this.site;
    const { name, settings } = bay.original;
    this.takeOut(bay);
    world.note(`--- an empty box takes the bay of ${name}`);
    bay.box = new SimBox(hasNewAddress ? `spare${++this.spareCount}x` : name, "", settings, world);
    this.plugIn(bay.box, hasNewAddress ? world.newAddress() : bay.ip);
  }

  addEmpty(): void {
    const bay = { ...this.bays[0], box: undefined };
    this.bays.push(bay);
    this.startEmpty(bay, true);
  }

  bringBack(bay: Bay): void {
    this.takeOut(bay);
    this.site.world.note(`--- the old card of ${bay.original.name} is back`);
    bay.box = bay.original;
    this.plugIn(bay.box, bay.ip);
  }

  plugIn(box: SimBox, ip: string): void {
    const others = this.site.world.boxes.flatMap(({ nodes }) => nodes);
    for (const { id, cluster } of box.nodes)
      if (!others.some(({ state }) => state.find(id))) cluster.invariants.forgotten.add(id);
    box.ip = ip;
    this.site.world.boxes.push(box);
    box.start();
  }
}
