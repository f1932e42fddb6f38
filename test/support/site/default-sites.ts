/** Sites with the default timeouts and a plain port, for the benchmark and the soaks that look at failovers. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { hashSlot } from "../clients/hash-slot.ts";
import { missingNetwork } from "../faults/network.ts";
import { PLAIN_PORT } from "../workloads/ledger.ts";
import { TestSite } from "./site.ts";
import { BoxNode, type NodeState, type TestBox } from "./site-box.ts";

const SITE_MODES = {
  "one shard": ["--shards", "1"],
  "three shards": ["--shards", "3"],
  durable: ["--durable"],
} as const;

export type SiteMode = keyof typeof SITE_MODES;

/** Returns the modes that the regular expression in `SOAK_ONLY` matches, or all of them. */
export function soakModes(): SiteMode[] {
  const only = new RegExp(process.env["SOAK_ONLY"] ?? "");
  return (Object.keys(SITE_MODES) as SiteMode[]).filter((mode) => only.test(mode));
}

/** This long after a site has become healthy, its boxes only exchange heartbeats, and its nodes send fewer pings. */
export const UNTIL_REST_MS = 12_000;

/** Starts nothing. `args` are further options of `atoll up`. */
export function createDefaultSite(mode: SiteMode, ...args: string[]): Promise<TestSite> {
  const missing = missingNetwork();
  if (missing !== undefined) throw new Error(`The boxes need networks of their own: ${missing}`);
  return TestSite.create({
    nodeTimeoutMs: "default",
    waitMs: 180_000,
    isAsynchronous: mode !== "durable",
    args: [...SITE_MODES[mode], "--plain-port", `${PLAIN_PORT}`, ...args],
  });
}

export function plainPortOf(box: TestBox): BoxNode {
  return new BoxNode(box, PLAIN_PORT);
}

export function ownsKey({ slots }: NodeState, key: string): boolean {
  const slot = hashSlot(key);
  return slots.some(({ first, last }) => first <= slot && slot <= last);
}

/** Returns a hash tag, with its braces, that puts keys on this primary. */
export function tagOf(primary: NodeState): string {
  let number = 0;
  while (!ownsKey(primary, `{${number}}`)) number++;
  return `{${number}}`;
}

export function logOf({ box, port }: BoxNode): string {
  const path = join(box.directory, String(port), "atoll.log");
  return existsSync(path) ? readFileSync(path, "utf8") : "";
}

/** What was done to a site, and when. If there is a folder, disposal saves that there, with the logs of the site. */
export class SiteRecord {
  private events = "";

  constructor(
    private readonly site: TestSite,
    private readonly folder: string | undefined,
    private readonly name: string,
  ) {}

  note(event: string): void {
    this.events += `${new Date().toISOString()} ${event}\n`;
  }

  [Symbol.dispose](): void {
    if (this.folder === undefined) return;
    const folder = join(this.folder, this.name.replace(/\W+/g, "-"));
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, "events.log"), this.events);
    for (const box of this.site.boxes) writeFileSync(join(folder, `${box.name}.log`), box.output);
    for (const node of this.site.members)
      writeFileSync(join(folder, `${node.box.name}-${node.port}.log`), logOf(node));
  }
}
