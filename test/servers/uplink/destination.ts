/** One centre of the model, with the route to it and the real uplink that sends there. */
import { errorText, parseArguments } from "../../../src/cli/shared/option-table.ts";
import { listSites } from "../../../src/cli/sites/sites.ts";
import { uplinkOptionsOf, uplinkTable } from "../../../src/cli/uplink/options.ts";
import type { SiteList } from "../../../src/deployment/sites/list.ts";
import { runUplink } from "../../../src/uplink-daemon/uplink-daemon.ts";
import { releasedRights } from "../../support/tools/uplink-rights.ts";
import { Host, type Storage } from "./host.ts";
import { Route } from "./network.ts";
import { Process, type Runtime } from "./runtime.ts";

export const intervalMs = 5000;
const timeoutMs = 12_000;
export const periodMs = 5 * timeoutMs;
export const lengthLimit = 150;
export const retentionMs = 48 * 3_600_000;

export interface CentreSettings {
  readonly storage: Storage;
  readonly hasAllRights: boolean;
  readonly hasLimits: boolean;
}

export class Destination {
  readonly centre: Host;
  readonly route: Route;
  /** If false, the site's user has only the rights that the manual requires. */
  readonly hasAllRights: boolean;
  /** Whether the uplink sets limits at the centre, from its next start on. */
  hasLimits: boolean;
  uplink: Process;
  uplinkStartedMs = 0;

  constructor(
    private readonly runtime: Runtime,
    private readonly site: Host,
    readonly number: number,
    readonly prefix: string,
    private readonly args: readonly string[],
    settings: CentreSettings | undefined,
  ) {
    const { random } = runtime;
    this.hasAllRights = settings?.hasAllRights ?? random.chance(0.6);
    this.hasLimits = settings?.hasLimits ?? random.chance(0.2);
    this.route = new Route(random.pick([5, 300]));
    const storage =
      settings?.storage ??
      random.pick(["always", "everysec", "everysec", "no", "snapshots"] as const);
    this.centre = new Host(runtime, `centre ${number}`, site.port + number, storage, [
      `site on nopass ~${prefix}* ${this.hasAllRights ? "+@all" : releasedRights.centre}`,
      `reader on nopass ${releasedRights.reader}`,
    ]);
    runtime.note(`centre ${number}: ${storage}, ${this.hasAllRights ? "all" : "few"} rights`);
  }

  /** Whether the centre is set up as the manual requires for an outbox. */
  get canConfirm() {
    return this.hasAllRights && ["always", "everysec"].includes(this.centre.storage);
  }

  startUplink() {
    const words = [
      `127.0.0.1:${this.site.port} redis://127.0.0.1:${this.centre.port}`,
      `--prefix ${this.prefix} --user uplink --password any --centre-user site`,
      `--interval ${intervalMs}ms --timeout ${timeoutMs}ms`,
      ...this.args,
    ];
    if (this.hasLimits)
      words.push(`--centre-maxlen ${lengthLimit} --centre-retention ${retentionMs / 3_600_000}h`);
    const parsed = parseArguments(uplinkTable, words.join(" ").split(" "));
    if (parsed.kind === "error") throw new Error(errorText(parsed));
    this.uplinkStartedMs = this.runtime.nowMs;
    this.uplink = new Process(this.runtime, `uplink ${this.number}`, this.site);
    this.runtime.note(`${this.uplink.name} starts: ${words.join(" ")}`);
    // A run must not depend on the real hardware.
    const options = { ...uplinkOptionsOf(parsed.values, parsed.words), place: undefined };
    this.runtime.within(this.uplink, () => runUplink(options));
  }

  stopUplink(signal: "SIGTERM" | "SIGKILL") {
    const { runtime, uplink } = this;
    if (signal === "SIGKILL") uplink.kill();
    else uplink.after(0, uplink.signals.get(signal));
    runtime.run(timeoutMs, () => !uplink.isAlive);
  }

  /** Runs `atoll sites` at the centre. Returns the site's row, or undefined if the site is not listed. */
  readRow() {
    const { runtime, centre } = this;
    const reader = new Process(runtime, "atoll sites", centre);
    let list: SiteList | undefined;
    runtime.within(reader, async () => {
      const address = { host: "127.0.0.1", port: centre.port, database: 0 };
      list = await listSites(address, { user: "reader", timeoutMs });
    });
    runtime.run(2 * timeoutMs, () => list !== undefined);
    reader.kill();
    return list.sites.find(({ prefix }) => prefix === this.prefix);
  }
}
