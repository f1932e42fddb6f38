/** The shapes of a durable site in `npm run bad-days -- --durable --shape NAME`, and the faults that suit each. */

export interface Shape {
  readonly boxes: number;
  /** The last box only votes. */
  readonly hasWitness: boolean;
  /** If false, the site need not serve while a fault lasts on its first box. It must while one lasts on any other. */
  readonly failsOver: boolean;
  /** These faults are left out. */
  readonly without: readonly string[];
  /** These faults never strike the box with the given index. */
  readonly spares?: { readonly box: number; readonly from: readonly string[] };
}

const ofNetwork = ["link-out", "link-in", "link", "cut-off", "delay", "loss"];
const ofDataFiles = ["damaged-aof", "short-aof-after-stop"];
/** These can destroy files that a box cannot do without, unless the site can elect another. */
const ofVitalFiles = [
  "damaged-aof",
  "damaged-nodes-conf",
  "spoiled-small-file",
  "empty-disk",
  "power-all-one-empty",
];

export const shapes = {
  one: {
    boxes: 1,
    hasWitness: false,
    failsOver: false,
    without: [
      // These need another box.
      ...ofNetwork,
      "forced-failover",
      "power-in-turn",
      "power-all-two-back",
      // These destroy files of which there is no other copy.
      ...ofVitalFiles,
      "short-aof-after-stop",
      // A single box has no other clock to compare its own with.
      "boot-next-year",
      "boot-in-1970",
      "clock-jump",
    ],
  },
  two: {
    boxes: 2,
    hasWitness: false,
    failsOver: false,
    // The second box cannot be elected without the vote of the first.
    without: ["forced-failover"],
    // When the first box has lost these files, the site waits for `atoll recover`.
    spares: { box: 0, from: ofVitalFiles },
  },
  witness: {
    boxes: 3,
    hasWitness: true,
    failsOver: true,
    without: [],
    spares: { box: 2, from: ofDataFiles },
  },
  three: { boxes: 3, hasWitness: false, failsOver: true, without: [] },
} satisfies Record<string, Shape>;

export function mayStrike({ spares }: Shape, fault: string, boxIndex: number): boolean {
  return !(spares?.box === boxIndex && spares.from.includes(fault));
}
