/** Parses the reply of CLUSTER NODES. */

export interface SlotRange {
  readonly first: number;
  /** Inclusive. */
  readonly last: number;
}

export interface NodeLine {
  readonly id: string;
  /** The address for clients. An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
  /** The port of the cluster bus; 0 if the line has none. */
  readonly busPort: number;
  readonly flags: readonly string[];
  readonly isPrimary: boolean;
  /** For a replica, the ID of its primary. */
  readonly primaryId: string | undefined;
  readonly epoch: number;
  /** Whether the node that replied has a connection to this one. */
  readonly isConnected: boolean;
  readonly slots: readonly SlotRange[];
  /** Slots in migration, as in the reply: `[93->-id]` or `[93-<-id]`. */
  readonly openSlots: readonly string[];
}

/** Returns the parsed lines. Lines in another format are ignored. */
export function parseClusterNodes(text: string): NodeLine[] {
  return text.split("\n").flatMap((line) => {
    const node = parseLine(line.trim());
    return node === undefined ? [] : [node];
  });
}

function parseLine(line: string): NodeLine | undefined {
  // The fields: id address flags primary ping-sent pong-received epoch link-state slots...
  const [id, address, flagText, primary, , , epoch, linkState, ...slotTexts] = line.split(" ");
  if (id === undefined || address === undefined || flagText === undefined) return undefined;
  const endpoint = /^(.*):(\d+)(?:@(\d+))?(?:,.*)?$/.exec(address);
  if (endpoint === null) return undefined;
  const flags = flagText.split(",");
  return {
    id,
    host: endpoint[1] ?? "",
    port: Number(endpoint[2]),
    busPort: Number(endpoint[3] ?? 0),
    flags,
    isPrimary: flags.includes("master"),
    primaryId: primary === "-" ? undefined : primary,
    epoch: Number(epoch ?? 0),
    isConnected: linkState === "connected",
    slots: slotTexts.flatMap(parseRange),
    openSlots: slotTexts.filter((each) => each.startsWith("[")),
  };
}

function parseRange(text: string): SlotRange[] {
  const match = /^(\d+)(?:-(\d+))?$/.exec(text);
  if (match === null) return [];
  const first = Number(match[1]);
  return [{ first, last: match[2] === undefined ? first : Number(match[2]) }];
}

/** Returns a text such as `[0-5460],[7000]`, as redis-cli shows the slots of a node. */
export function rangesText(ranges: readonly SlotRange[]): string {
  return ranges.map(({ first, last }) => `[${first === last ? first : `${first}-${last}`}]`).join();
}

/**
 * Returns which node owns which slots, as text. It is equal for all nodes that agree, because it does not depend on
 * their order.
 */
export function slotSignature(nodes: readonly NodeLine[]): string {
  return nodes
    .filter(({ slots }) => slots.length > 0)
    .map(({ id, slots }) => `${id}:${rangesText(slots)}`)
    .sort()
    .join("|");
}

/** `job` is a record of CLUSTER GETSLOTMIGRATIONS. */
export function isRunningJob(job: ReadonlyMap<string, string>): boolean {
  return !["success", "failed", "cancelled"].includes(job.get("state") ?? "");
}
