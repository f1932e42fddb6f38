/**
 * Remembers which sites a centre has, so that the dashboard and the metrics need not scan all keys for each request.
 * Only a request starts a search, so a server that nobody asks for its sites does no work.
 */
import { sitesSearchRest, sitesSearchRetry, sitesSearchWaitMs } from "../base/limits.ts";
import type { Fleet } from "../deployment/fleet.ts";
import { isProblem } from "../deployment/problem.ts";
import { type AskNode, type FoundSites, findSites } from "../deployment/sites/list.ts";
import type { BareNode } from "../node/bare-node.ts";

export interface Centre {
  readonly ask: AskNode;
  readonly fleet: Fleet;
  /** A text that changes when keys may have moved between the nodes. */
  readonly layout: string;
}

interface Search {
  readonly found: FoundSites;
  readonly layout: string;
  readonly hasFailed: boolean;
  readonly endedMs: number;
  readonly tookMs: number;
}

const unfinished = "The search for sites has not finished yet.";

export class KnownSites {
  private last: Search | undefined;
  private running: Promise<void> | undefined;

  constructor(
    private readonly node: Pick<BareNode, "clock" | "system">,
    readonly database: number,
  ) {}

  get isSearching(): boolean {
    return this.running !== undefined;
  }

  /** A long search continues in the background. Until it ends, the result of the previous search is returned. */
  async find(centre: Centre, mustSearch = false): Promise<FoundSites> {
    if (this.running === undefined && (mustSearch || this.isDue(centre))) {
      this.running = this.search(centre).finally(() => {
        this.running = undefined;
      });
    }
    if (this.running !== undefined && (mustSearch || !this.covers(centre))) {
      const timeout = new Promise<void>((end) => this.node.system.after(sitesSearchWaitMs, end));
      await Promise.race([this.running, timeout]);
    }
    if (this.last?.layout === centre.layout) return this.last.found;
    return { prefixes: this.last?.found.prefixes ?? [], gaps: [unfinished] };
  }

  private covers({ layout }: Centre): boolean {
    return this.last?.layout === layout && !this.last.hasFailed;
  }

  private isDue(centre: Centre): boolean {
    if (this.last === undefined) return true;
    const { factor, msMin, msMax } = this.covers(centre) ? sitesSearchRest : sitesSearchRetry;
    const restMs = Math.min(Math.max(factor * this.last.tookMs, msMin), msMax);
    return this.node.clock.steadyMs() - this.last.endedMs >= restMs;
  }

  private async search({ ask, fleet, layout }: Centre): Promise<void> {
    const { clock } = this.node;
    const startedMs = clock.steadyMs();
    let hasFailed = false;
    const { prefixes, gaps } = await findSites(async (address, commands) => {
      const replies = await ask(address, commands);
      hasFailed ||= isProblem(replies) || replies.some(({ type }) => type === "error");
      return replies;
    }, fleet);
    // A search that was cut short must not take known sites off the list.
    const earlier = this.last?.found.prefixes ?? [];
    const keepsEarlier = hasFailed && earlier.length > prefixes.length;
    const found = { prefixes: keepsEarlier ? earlier : prefixes, gaps };
    const endedMs = clock.steadyMs();
    this.last = { found, layout, hasFailed, endedMs, tookMs: endedMs - startedMs };
  }
}
