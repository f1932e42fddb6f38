/** Polls the nodes for the status line of an attached `atoll up`, which ends with the verdict of `atoll status`. */
import type { NodePlace } from "../../supervisor/node.ts";
import { localReport } from "../status/local-report.ts";
import type { Report } from "../status/report.ts";
import type { Layout } from "./layout.ts";
import { type NodeReading, StatusProbe } from "./probe.ts";
import { type Summary, summarize } from "./summary.ts";

const PROBE_TIMEOUT_MS = 2_000;
/** A verdict costs a new connection to each node, so it is kept for this long while the summary stays the same. */
const VERDICT_MS = 5_000;

export class StatusWatch {
  private readonly probes: readonly StatusProbe[];
  private last:
    | { readonly health: string; readonly report: Report; readonly atMs: number }
    | undefined;
  private isClosed = false;

  constructor(
    private readonly layout: Layout,
    private readonly places: readonly NodePlace[],
    private readonly password: string | undefined,
  ) {
    this.probes = places.map((place) => new StatusProbe(place, PROBE_TIMEOUT_MS, password));
  }

  async read(): Promise<Summary & { readonly report: Report }> {
    const readings = await this.poll(this.probes);
    const { health } = summarize(this.layout, readings);
    if (this.last?.health !== health || performance.now() - this.last.atMs >= VERDICT_MS) {
      const report = await localReport(this.isClosed ? [] : this.places, this.password);
      this.last = { health, report, atMs: performance.now() };
      // The next rate is measured from this reading, so it does not count the commands that the verdict has needed.
      await this.poll(this.probes.filter((_, index) => readings[index] !== undefined));
    }
    const { report } = this.last;
    return { ...summarize(this.layout, readings, report), report };
  }

  close(): void {
    this.isClosed = true;
    for (const probe of this.probes) probe.close();
  }

  private poll(probes: readonly StatusProbe[]): Promise<(NodeReading | undefined)[]> {
    return Promise.all(probes.map((probe) => (this.isClosed ? undefined : probe.read())));
  }
}
