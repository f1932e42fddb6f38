/** `--with-configuration`: reads and replaces a site's shared configuration through the box on this machine. */

import { resolve } from "node:path";
import { Outage } from "../../backup/capture.ts";
import type { SavedConfiguration } from "../../backup/configuration.ts";
import { type Preparation, Unfinished } from "../../backup/restore.ts";
import { ask, findShards, type Shard, settingOf } from "../../backup/shards.ts";
import { BackupFault } from "../../backup/store.ts";
import type { BackupTool } from "../../backup/tool.ts";
import { fromByteText } from "../../base/bytes/bytes.ts";
import type { Address } from "../../base/net/address.ts";
import { askForOverview } from "../../box/control-socket.ts";
import { accessProblem, holdsBox } from "../../box/paths.ts";
import {
  formatSiteConfig,
  linesOf,
  type ParsedSiteConfig,
  parseSiteConfig,
} from "../../box/share/config.ts";
import type { SiteOverview } from "../../box/share/overview.ts";
import { baseLine } from "../../box/share/requests.ts";
import {
  changedTargets,
  planRestore,
  type RestorePlan,
  withTargets,
} from "../../box/share/saved.ts";
import { askForShare } from "../../io/net/box-socket.ts";
import { infoNumber } from "../../resp/info-fields.ts";
import type { ShareReply } from "../../resp/site-instructions.ts";
import { nodesUser } from "../../secret/derived.ts";
import { defaultDirectory } from "../up/command.ts";

export interface LocalSite {
  readonly directory: string;
  readonly overview: SiteOverview;
  readonly shards: readonly [Shard, ...Shard[]];
}

export interface ConfigurationRestore extends Preparation {
  /** Runs after the data is restored. Returns the sentences about what was left out, which it has also printed. */
  finish(): Promise<string[]>;
}

/** The box on this machine has not handed out the configuration. Its nodes may still serve the data. */
export class UnreadConfiguration extends BackupFault {}

/** Throws unless the box in `path` belongs to the same site as the server at `address`. */
export async function findLocalSite(
  tool: BackupTool,
  address: Address,
  path = defaultDirectory(),
  knownShards?: readonly Shard[],
): Promise<LocalSite> {
  const directory = resolve(path);
  if (!holdsBox(directory))
    throw new BackupFault(
      accessProblem(directory) ??
        `--with-configuration works only on a box of the site, and there is none in ${directory}. ` +
          "Set its directory with --dir",
    );
  const overview = await overviewOf(directory);
  const [first, ...others] = knownShards ?? (await findShards(tool, address));
  if (first === undefined) throw new Outage("No primary answers");
  if ((await settingOf(tool, first.node, "cluster-bus-site")) !== overview.siteId)
    throw new BackupFault(`${first.node.address} is not in the site of the box in ${directory}`);
  return { directory, overview, shards: [first, ...others] };
}

async function overviewOf(directory: string): Promise<SiteOverview> {
  const reply = await askForOverview(directory);
  if ("problem" in reply)
    throw new UnreadConfiguration(`Cannot read the configuration: ${reply.problem}`);
  return reply;
}

/** Any other user than the site's own could lose its rights in the middle of the restore. */
export async function checkLogin({ shards }: LocalSite): Promise<void> {
  if ((await ask(shards[0].node, "ACL", "WHOAMI")).text !== nodesUser)
    throw new BackupFault(
      "--with-configuration replaces the users, so log in with --secret-file, and without a user or password",
    );
}

/**
 * Checks the saved configuration as `atoll config apply` would, and prints what it would change. It changes nothing.
 */
export async function prepareConfiguration(
  tool: BackupTool,
  { directory, overview, shards }: LocalSite,
  saved: SavedConfiguration,
  takesTargets: boolean,
): Promise<ConfigurationRestore> {
  const replicaCounts = shards.map(({ info }) => infoNumber(info, "connected_slaves") ?? 0);
  const plan = planRestore(saved, overview, Math.min(...replicaCounts));
  const send = async (
    text: ParsedSiteConfig,
    stored: string,
    isTrial: boolean,
  ): Promise<ShareReply> => {
    const file = `${baseLine(stored)}\n${formatSiteConfig(text)}`;
    return askForShare(directory, { kind: "apply", text: file, isTrial, isConfirmed: !isTrial });
  };
  const say = (level: "info" | "warning", lines: readonly string[]): void => {
    for (const line of lines) tool.say(level, fromByteText(line));
  };
  const whole = takesTargets ? withTargets(plan.text, plan.targets) : plan.text;
  const trial = await send(whole, overview.text, true);
  if (trial.refusal !== undefined)
    throw new BackupFault(`The site refuses the saved configuration: ${reasonOf(trial)}`);
  say("info", [`Changes to the shared configuration: ${trial.lines.length}`, ...trial.lines]);
  say("warning", [...trial.warnings, ...(trial.dangers ?? []), ...plan.notes]);

  /** Names the boxes on which the stored configuration is not in effect yet. */
  let gaps: string[] = [];
  const store = async (text: ParsedSiteConfig, stored: string, failure: string): Promise<void> => {
    const reply = await send(text, stored, false);
    if (reply.refusal !== undefined) throw new Unfinished(`${failure}: ${reasonOf(reply)}`);
    gaps = reply.warnings
      .filter((warning) => !trial.warnings.includes(warning))
      .map(
        (gap) =>
          `The configuration is not yet in effect on every box: ${gap}. atoll status says what to do.`,
      );
  };
  const isOverridden = (name: string): boolean =>
    overview.boxes.every(({ ownSettings }) => ownSettings?.some((own) => own.name === name));
  return {
    settings: new Map([...plan.text.settings].filter(([name]) => !isOverridden(name))),
    skipsSettings: plan.skipsSettings,
    apply: () =>
      store(
        plan.text,
        overview.text,
        "No data was changed. The configuration could not be restored",
      ),
    async finish() {
      // The targets come last, so that neither a backup nor the uplink sends half of the data.
      if (takesTargets) {
        const failure =
          "The data and the users are restored, but not the settings for backups and the uplink";
        const { text } = await overviewOf(directory).catch(({ message }: Error) => {
          throw new Unfinished(`${failure}. ${message}`);
        });
        const changed = changedTargets(overview.text, text).join(", ");
        if (changed !== "")
          throw new Unfinished(
            `${failure}, because somebody has changed ${changed} meanwhile. Set the saved values that you still ` +
              `want with atoll config: ${fromByteText(linesOf(plan.targets).join("; ")) || "(none)"}`,
          );
        await store(withTargets(parseSiteConfig(text), plan.targets), text, failure);
      }
      const notes = [...plan.notes, ...targetNotes(plan, takesTargets), ...gaps];
      if (notes.length === 0) tool.say("success", "The shared configuration is restored.");
      else say("warning", ["The shared configuration is restored, with exceptions:", ...notes]);
      return notes.map(fromByteText);
    },
  };
}

/** The box's advice for an outdated file does not fit a restore, which has no file to edit. */
function reasonOf({ refusal = "" }: ShareReply): string {
  if (refusal.includes("# based on")) return "somebody has changed it meanwhile. Try again";
  return fromByteText(refusal).replace(/\.$/, "");
}

function targetNotes({ text, targets }: RestorePlan, takesTargets: boolean): string[] {
  const changed = [...targets].filter(([name, value]) => text.settings.get(name) !== value);
  if (changed.length === 0) return [];
  if (!takesTargets)
    return [
      "The settings for backups and the uplink are left out, " +
        "so that this site cannot write to the backup target or the centre of the original site: " +
        `${linesOf(changed).join("; ")}. ` +
        "If that site is gone, set them with atoll config, or restore with --with-targets.",
    ];
  const needs = changed.filter(([name]) => name.endsWith("-file")).map(([, path]) => path);
  if (targets.get("backup-target")?.startsWith("s3:") && !targets.has("backup-credentials-file"))
    needs.push("the AWS_* variables");
  if (targets.has("uplink-target") && !targets.has("uplink-password-file"))
    needs.push("ATOLL_UPLINK_PASSWORD, if the centre has a password");
  if (needs.length === 0) return [];
  return [
    `A backup does not include key files or credentials. Make sure that each box has ${needs.join(", ")}.`,
  ];
}
