/**
 * Compares `atoll status`, and the verdicts in the nodes, with what a run of `bad-days.ts` knows. Each check throws
 * if they differ.
 */
import { scaled } from "../../support/run/machine-speed.ts";
import {
  type Expectation,
  isExpected,
  isMet,
  isWrongDiagnosis,
  lacksCause,
  type NamedCause,
} from "../../support/site/expected-causes.ts";
import type { TestSite } from "../../support/site/site.ts";
import type { Verdicts } from "../../support/site/verdicts.ts";
import type { Machine } from "../../support/site/weather.ts";
import { askStatus, untilTool } from "../../support/tools/status.ts";

/** `atoll status` may contradict the truth for so long. That includes its own waits for silent nodes. */
const STATUS_LATE_MS_MAX = 8000;

export class StatusChecks {
  constructor(
    private readonly site: TestSite,
    private readonly explain: (text: string) => string,
  ) {}

  /** Returns the verdict and the cause for the fault's line. With `mayStop`, the site may also be down for any cause. */
  async expectCause(asked: Machine, expectation: Expectation, mayStop = false): Promise<string> {
    const wanted = `${expectation.codes.join(" or ")} for ${expectation.machines.map(({ box }) => box.name)}`;
    const { verdict, causes } = await this.until(
      asked,
      wanted,
      (report) =>
        isMet(expectation, { ...report, causes: this.asSeenByOthers(report.causes) }) ||
        (mayStop && report.verdict === "down"),
    );
    const found =
      causes.find((cause) => isExpected(expectation, cause)) ?? (mayStop ? causes[0] : undefined);
    return found ? `${verdict} (${found.code})` : verdict;
  }

  async expectOutline(asked: Machine, outline: RegExp): Promise<string> {
    return (await this.until(asked, `${outline}`, (report) => outline.test(report.outline)))
      .verdict;
  }

  /** Judges everything that the nodes have said during a fault. */
  checkNodes({ causes, unexplained }: Verdicts, expectation: Expectation): void {
    if (unexplained !== undefined)
      throw new Error(this.explain(`a verdict has no cause: ${unexplained}`));
    const wrong = causes.values().find((cause) => isWrongDiagnosis(expectation, cause));
    if (wrong !== undefined)
      throw new Error(this.explain(`a node has given a wrong cause: ${JSON.stringify(wrong)}`));
  }

  /** A single box has no other box that could report its silence. Its node does that, with a code of its own. */
  private asSeenByOthers(causes: readonly NamedCause[]): readonly NamedCause[] {
    if (this.site.boxes.length > 1) return causes;
    const silence: NamedCause = { code: "box-silent", subject: this.site.box(0).name };
    return causes.map((cause) => (cause.code === "own-box-silent" ? silence : cause));
  }

  private async until({ box }: Machine, wanted: string, holds: (report) => boolean) {
    const address = `${box.host}:${this.site.port}`;
    let report: Awaited<ReturnType<typeof askStatus>>;
    const isDecided = async (): Promise<boolean> => {
      // A box with a full disk deletes what it has set aside, which would end the fault too early.
      for (const disk of this.site.disks) disk.keepFull();
      report = await askStatus(address, "-a", box.password, "--timeout", `${scaled(1000)}ms`);
      return lacksCause(report) || holds(report);
    };
    const describe = (text: string): string =>
      this.explain(`atoll status ${address} ${text}: ${JSON.stringify(report)}`);
    await untilTool(isDecided, scaled(STATUS_LATE_MS_MAX), () => describe(`to say ${wanted}`));
    if (lacksCause(report)) throw new Error(describe("gives no cause"));
    return report;
  }
}
