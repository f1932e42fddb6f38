/**
 * Sends commands to many nodes for the views that poll. It skips nodes that do not respond, or that have already
 * refused the command.
 */

import { namesOf } from "../../../deployment/findings/finding.ts";
import type { FleetNode, NodeFacts } from "../../../deployment/fleet.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { Batch, Words } from "../../protocol.ts";
import { type Answer, isFailure } from "./api.ts";
import { shown } from "./text.ts";

/** Why a node is left out. `text` continues a sentence that begins with the node's name. */
export interface Gap {
  readonly code: "silent" | "denied" | "unknown" | "failed";
  readonly text: string;
}

export type Outcome = readonly Reply[] | Gap;

export function isGap(outcome: Outcome): outcome is Gap {
  return "code" in outcome;
}

/** The first version of each product that has a command. The HOTKEYS of Redis is another command. */
const firstVersions = {
  "CLUSTER SLOT-STATS": { Redis: [8, 2], Valkey: [8, 0] },
  "COMMANDLOG GET": { Redis: null, Valkey: [8, 1] },
  "HOTKEYS GET": { Redis: null, Valkey: [9, 2] },
} as const;

function isTooOld({ product, version }: NodeFacts, name: string): boolean {
  if (product === "Atoll" || !(name in firstVersions)) return false;
  const first = firstVersions[name as keyof typeof firstVersions][product];
  const [major = 0, minor = 0] = version.split(".").map(Number);
  return first === null || (major - first[0] || minor - first[1]) < 0;
}

export function isSilent({ problem, standing }: FleetNode): boolean {
  return problem?.code === "silent" || standing === "failed";
}

const silent: Gap = { code: "silent", text: "no answer" };
const unknown = (name: string): Gap => ({ code: "unknown", text: `no such command (${name})` });
const denied = (name: string): Gap => ({ code: "denied", text: `this user may not run ${name}` });

/** All commands of a request have the same name, which is their first two words. */
export type Request = readonly [node: FleetNode, commands: readonly Words[]];

export class Inquiry {
  /** Each repetition would be counted in the node's error statistics, or added to its ACL LOG. */
  private readonly refusals = new Map<string, Gap>();

  /** `forbidden` has the names of the commands that the user may not run. */
  constructor(
    private readonly send: (batches: readonly Batch[]) => Promise<Answer[]>,
    private readonly forbidden: readonly string[] = [],
  ) {}

  /** Returns why the node would not be sent this command, as far as that is known. */
  obstacle(node: FleetNode, name: string): Gap | undefined {
    if (isSilent(node)) return silent;
    if (node.facts !== null && isTooOld(node.facts, name)) return unknown(name);
    return this.forbidden.includes(name) ? denied(name) : this.refusals.get(keyOf(node, name));
  }

  /** Returns one outcome for each request, from one call. */
  async ask(requests: readonly Request[]): Promise<Outcome[]> {
    const obstacles = requests.map(([node, commands]) => this.obstacle(node, nameOf(commands)));
    const batches = requests
      .filter((_, at) => obstacles[at] === undefined)
      .map(([{ address }, commands]) => ({ target: address, commands }));
    const answers = batches.length === 0 ? [] : await this.send(batches);
    let next = 0;
    return requests.map(([node, commands], at) => {
      const name = nameOf(commands);
      const outcome = obstacles[at] ?? outcomeOf(answers[next++]!, name);
      const lasts = isGap(outcome) && (outcome.code === "denied" || outcome.code === "unknown");
      if (lasts) this.refusals.set(keyOf(node, name), outcome);
      return outcome;
    });
  }
}

export function nameOf(commands: readonly Words[]): string {
  return commands[0]!.slice(0, 2).join(" ");
}

/** A node that has been upgraded is asked again. */
function keyOf({ address, facts }: FleetNode, name: string): string {
  return `${address} ${facts?.version} ${name}`;
}

function outcomeOf(answer: Answer, name: string): Outcome {
  if (isFailure(answer)) {
    if (answer.code === "silent") return silent;
    if (answer.code === "denied") return { code: "denied", text: "this user cannot log in there" };
    return { code: "failed", text: answer.text.replace(/\.$/, "") };
  }
  const error = answer.find(({ type }) => type === "error")?.text;
  if (error === undefined) return answer;
  if (error.startsWith("NOPERM")) return denied(name);
  if (/^ERR unknown (sub)?command/i.test(error)) return unknown(name);
  return { code: "failed", text: shown(error).replace(/\.$/, "") };
}

export type Gaps = readonly (readonly [node: FleetNode, gap: Gap])[];

/** Returns one sentence for each reason, such as `7001 and 7002: no answer.` */
export function gapsText(gaps: Gaps): string {
  const reasons = [...new Set(gaps.map(([, { text }]) => text))];
  const nodesOf = (reason: string): FleetNode[] =>
    gaps.filter(([, { text }]) => text === reason).map(([node]) => node);
  return reasons.map((reason) => `${namesOf(nodesOf(reason))}: ${reason}.`).join(" ");
}
