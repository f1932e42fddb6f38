/**
 * Sends CLUSTER KEEPER from a box to its nodes. The command carries the keeper's status (`Outlook`) and the box's
 * instructions (`SiteInstructions`), such as memory limits and the shared configuration.
 */

import type { Outlook } from "../keeper/effects.ts";
import type { NodeReport } from "../keeper/report.ts";
import type { NodeShare } from "../resp/site-instructions.ts";
import { type SiteInstructions, wordsOfInstructions } from "../resp/site-instructions.ts";
import type { NodeLink } from "./node-link.ts";

/**
 * The box resends unchanged instructions to a node after this time. It is just below the interval between idle rounds,
 * so that every such round resends them.
 */
const TELL_EVERY_MS = 900;

export class Teller {
  private readonly told = new WeakMap<NodeLink, { readonly text: string; readonly atMs: number }>();

  /**
   * Sends the status and instructions to a node if they have changed, or if they must be repeated before they expire.
   * `seen` is the node's report, which is undefined while it loads its data.
   */
  tell(
    link: NodeLink,
    seen: NodeReport | undefined,
    outlook: Outlook,
    instructions: SiteInstructions,
    share?: NodeShare,
  ): void {
    const nowMs = performance.now();
    const { bootMs } = instructions;
    // Numbers that drift in each round are left out, so that they do not count as a change.
    const text = JSON.stringify([
      outlook,
      share?.version,
      {
        ...instructions,
        bootMs: bootMs === undefined,
        backup: { ...instructions.backup, ageSeconds: 0 },
      },
    ]);
    const last = this.told.get(link);
    if (text === last?.text && nowMs < last.atMs + TELL_EVERY_MS) return;
    this.told.set(link, { text, atMs: nowMs });
    const lacksShare = share !== undefined && seen?.site.configVersion !== share.version;
    const own = {
      ...instructions,
      share: lacksShare ? JSON.stringify(share) : undefined,
    };
    const words = wordsOfInstructions(own);
    link.call("CLUSTER", "KEEPER", outlook.state, outlook.text, ...words).catch(() => undefined);
  }
}
