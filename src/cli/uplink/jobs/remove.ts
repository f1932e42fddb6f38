/**
 * Implements `atoll uplink remove`, which deletes the bookkeeping that a stopped uplink has left at the site and the
 * centre. It deletes no user data.
 */

import { messageOf } from "../../../base/attempt.ts";
import { counted } from "../../../base/text/format.ts";
import { parseRecord, type RecordFields } from "../../../deployment/sites/record.ts";
import { periodsUntilSilent } from "../../../deployment/sites/row.ts";
import { shownKey } from "../../../health/uplink-text.ts";
import { deleteHashScript } from "../../../uplink/centre.ts";
import { isFromPlace, isOwnClaim, quotesOf } from "../../../uplink/claim.ts";
import { shellWord } from "../../../uplink/command-words.ts";
import {
  lossesKeyOf,
  namePart,
  stateKeyOf,
  streamOfCheckpointsKey,
} from "../../../uplink/names.ts";
import { type Claims, clockKeysOf, statusKeyOf } from "../../../uplink/status.ts";
import { clientName } from "../options.ts";
import { hasCause, itemsText, type JobSession, type Plan, type SiteKey } from "./session.ts";

const stillRunning = "the uplink is running, and would write its checkpoints again. Stop it first";

/** Withdraws one of the two claims to a status record. If it is the owner's, the rival inherits the record. */
const withdrawScript = `local rival = redis.call('HGET', KEYS[1], 'rival')
if rival and ARGV[1] == 'owner' then
  redis.call('HSET', KEYS[1], 'owner', rival)
  redis.call('HDEL', KEYS[1], 'report', 'heard_at', 'data_at', 'caught_at', 'lost', 'lost_at', 'gap_at')
  for _, field in ipairs(redis.call('HGETALL', KEYS[1])) do
    if field:find('^loss[:_]') then redis.call('HDEL', KEYS[1], field) end
  end
end
return redis.call('HDEL', KEYS[1], 'rival')`;

type Fields = RecordFields & { owner?: string };

interface SiteTraces {
  /** The keys that have checkpoints or an outbox group of this uplink. */
  readonly marked: readonly SiteKey[];
  readonly hashes: readonly string[];
  /** The names of all keys that the uplink may have sent to the centre. */
  readonly names: readonly string[];
}

interface CentreTraces {
  readonly hashes: readonly string[];
  readonly clocks: readonly string[];
  /**
   * True if the centre could not be scanned, so that some of the uplink's hashes may remain. They would keep the site
   * listed in `atoll sites` unless its status record is marked `retired`.
   */
  readonly mustRetire: boolean;
  /** The field that holds this site's claim, if the status record also has that of another site. */
  readonly claim?: keyof Claims | undefined;
}

export class Removal {
  /** Notes to print with the plan, mostly about steps that the user's ACL permissions do not allow. */
  private readonly notes = new Set<string>();
  private readonly prefix: string;
  private runsHere = false;

  constructor(private readonly session: JobSession) {
    this.prefix = session.options.prefix;
  }

  async plan(isDryRun: boolean): Promise<Plan> {
    this.runsHere = await this.isRunning();
    if (this.runsHere) {
      if (!isDryRun) throw new Error(stillRunning);
      this.notes.add("The uplink is running, and must be stopped first.");
    }
    const site = await this.findAtSite();
    // Clean up the site even if the centre is unreachable. The centre may be gone for good, and a leftover outbox group
    // would make the site's streams grow without limit.
    const centre = await this.findAtCentre(site).catch((error): CentreTraces => {
      this.session.problems.push(`${messageOf(error)}. Nothing will be removed at the centre`);
      return { hashes: [], clocks: [], mustRetire: false };
    });
    const centreCount = centre.hashes.length + centre.clocks.length;
    if (site.marked.length + site.hashes.length + centreCount === 0 && centre.claim === undefined)
      return {
        lines: [],
        summary: [
          `Nothing to remove was found for the uplink with the prefix ${this.prefix}`,
          ...this.notes,
        ].join("\n"),
      };
    const summary = [
      `This removes the checkpoints of the uplink ${this.prefix} from ${counted(site.marked.length, "key")} at ` +
        `the site, and ${counted(centreCount, "key")} with its progress and status at the centre.`,
      "The data stays. An uplink that starts later sends everything again, and may repeat entries.",
      ...this.notes,
    ].join("\n");
    return {
      lines: site.marked.map(tracesLine),
      summary,
      perform: () => this.perform(site, centre),
    };
  }

  /** Searches the site's client lists for this uplink. */
  private async isRunning(): Promise<boolean> {
    for (const peer of this.session.site.primaries) {
      await peer.open();
      const reply = await peer.connection?.call(["CLIENT", "LIST"]);
      if (reply === undefined || reply.type === "error")
        this.notes.add(
          "The uplink must be stopped first. " +
            "Whether it is running could not be checked; the site's user needs +client|list for that.",
        );
      else if (reply.text.includes(` name=${clientName}:${this.prefix} `)) return true;
    }
    return false;
  }

  /**
   * Finds the uplink's bookkeeping at the site. It examines all streams and series, because the uplink may have run
   * with other patterns in the past.
   */
  private async findAtSite(): Promise<SiteTraces> {
    const { session, prefix } = this;
    const keys = await session.each(
      await session.sources(),
      ({ key }) => key,
      (source) =>
        session.read(source).catch((error) => {
          if (session.matches(source.key) || !hasCause(error, "key-denied", "foreign-series"))
            throw error;
          return undefined;
        }),
    );
    for (const { isOwn, centre } of keys.flatMap(({ keyState }) => keyState.outboxes ?? [])) {
      if (!isOwn && centre !== undefined)
        this.notes.add(
          `The outbox for the centre ${centre} stays, and keeps entries at the site. ` +
            `If that address is no longer used, repeat this command with --outbox-of=${shellWord(centre)}`,
        );
    }
    const isMarked = ({ keyState }: SiteKey): boolean =>
      keyState.checkpoints.length > 0 || keyState.hasOutbox === true;
    const hashes = (await session.scan("site", `${namePart}*`, "hash")).filter(
      (name) => name === lossesKeyOf(prefix) || streamOfCheckpointsKey(prefix, name) !== undefined,
    );
    const sent = keys.filter((key) => isMarked(key) || session.matches(key.source.key));
    const names = [
      ...sent.map(({ source }) => source.key),
      ...hashes.flatMap((name) => streamOfCheckpointsKey(prefix, name) ?? []),
    ];
    return { marked: keys.filter(isMarked), hashes, names };
  }

  private async findAtCentre({ names, marked }: SiteTraces): Promise<CentreTraces> {
    const { session, prefix } = this;
    await session.reach("centre");
    const existing = (keys: readonly string[]): Promise<string[]> =>
      session.each([...new Set(keys)], String, async (key) =>
        (await session.call("centre", key, ["EXISTS", key])).text === "1" ? key : undefined,
      );
    const record = statusKeyOf(prefix);
    const fields = await this.readRecord();
    const { owner = "", rival = "" } = fields.retired === undefined ? fields : {};
    const checkpoints = marked.map(({ keyState }) => keyState.checkpoints);
    const isOurs = (claim: string, isContested: boolean): boolean =>
      isFromPlace(claim, session.options.place) || isOwnClaim(claim, checkpoints, isContested);
    const isOwner = isOurs(owner, rival !== "");
    // A site that had no keys cannot prove its claim. If it is another's, that uplink renews it.
    const isRival = rival !== "" && (quotesOf(rival).length === 0 || isOurs(rival, false));
    if (!isOwner && quotesOf(owner).length > 0)
      return this.spareCentre(isRival ? "rival" : undefined);
    if (isOwner && rival !== "") return this.spareCentre("owner");
    const pattern = `${prefix}${namePart}*`;
    const scanned = await session.scan("centre", pattern, "hash").catch(() => {
      this.notes.add(
        "The centre could not be searched; its user needs +scan for that. " +
          "The uplink's receipts, and its hashes for keys that the site has deleted, stay at the centre; " +
          `they match ${pattern}. The hash ${record} stays too, and keeps the site off the list of sites.`,
      );
      return undefined;
    });
    const derived = names.map((name) => stateKeyOf(prefix, name));
    const others = scanned ?? (fields.report !== undefined ? [record] : []);
    const hashes = await existing([...derived, ...others]);
    const progress = hashes.filter((name) => name !== record);
    if (!this.runsHere && (await this.isReporting(fields)) && !(await this.isOwn(progress, marked)))
      throw new Error(
        "an uplink with this prefix has recently reported to the centre, and may be running at another site. " +
          "If it was killed instead, wait until atoll sites calls it silent, " +
          `or run HSET ${record} retired 1 at the centre, and repeat this command`,
      );
    return {
      hashes,
      mustRetire: scanned === undefined && hashes.length > 0,
      clocks: await existing(clockKeysOf(prefix)),
    };
  }

  /** Plans to delete nothing at the centre, where another site needs the progress hashes and the record. */
  private spareCentre(claim: CentreTraces["claim"]): CentreTraces {
    this.notes.add(
      "Another site has used this prefix, so the keys at the centre stay, and that site stays on the list. If it " +
        `is gone for good, run HSET ${statusKeyOf(this.prefix)} retired 1 at the centre, and repeat this command.`,
    );
    return { hashes: [], clocks: [], mustRetire: false, claim };
  }

  /**
   * Whether this site was the last writer of every hash. If so, a recent status report came from our own uplink, which
   * was killed before it could report that it had stopped.
   */
  private async isOwn(hashes: readonly string[], marked: readonly SiteKey[]): Promise<boolean> {
    const branches = new Set(
      marked.flatMap(({ keyState }) => keyState.checkpoints.map(({ branch }) => branch)),
    );
    const own = await this.session.each(hashes, String, async (name) => {
      const head = await this.session.call("centre", name, ["HGET", name, "head"]);
      return branches.has(head.text.replace(/\/.*/, "")) ? name : undefined;
    });
    return own.length > 0 && own.length === hashes.length;
  }

  private async readRecord(): Promise<Fields> {
    const key = statusKeyOf(this.prefix);
    const fields: Fields = {};
    for (const name of ["report", "heard_at", "retired", "owner", "rival"] as const) {
      const reply = await this.session.call("centre", key, ["HGET", key, name]);
      if (reply.type === "string") fields[name] = reply.text;
    }
    return fields;
  }

  /**
   * Whether the status record at the centre is recent enough to suggest a running uplink. If the user may not run TIME
   * there, the record's age is measured with this machine's clock.
   */
  private async isReporting(fields: RecordFields): Promise<boolean> {
    const record = fields.retired === undefined ? parseRecord(fields) : undefined;
    if (record === undefined || record.report.state === "stopped") return false;
    const nowMs = await this.session.call("centre", statusKeyOf(this.prefix), ["TIME"]).then(
      ({ items }) => Number(items[0]?.text) * 1000,
      () => Date.now(),
    );
    return nowMs - record.heardAtMs <= periodsUntilSilent * record.report.periodMs;
  }

  /**
   * Deletes the bookkeeping, at the centre first. If the command has to be repeated, it needs the checkpoints at the
   * site to tell which keys were sent.
   */
  private async perform(site: SiteTraces, centre: CentreTraces): Promise<string> {
    const { session } = this;
    if (await this.isRunning()) throw new Error(stillRunning);
    const deleteHashes = (end: "site" | "centre", names: readonly string[]): Promise<unknown[]> =>
      session.each(names, String, (name) =>
        session.call(end, name, ["EVAL", deleteHashScript, "1", name]),
      );
    const hashes = await deleteHashes("centre", centre.hashes);
    const record = statusKeyOf(this.prefix);
    if (centre.mustRetire) await session.call("centre", record, ["HSET", record, "retired", "1"]);
    if (centre.claim !== undefined)
      await session.call("centre", record, ["EVAL", withdrawScript, "1", record, centre.claim]);
    const denied: string[] = [];
    const clocks = await session.each(centre.clocks, String, (name) =>
      session.call("centre", name, ["DEL", name]).catch((error) => {
        if (!hasCause(error, "centre-denies")) throw error;
        denied.push(name);
        return undefined;
      }),
    );
    const cleaned = await session.each(
      site.marked,
      ({ source }) => source.key,
      async ({ source, keyState }) => {
        for (const command of source.removeAll(keyState.checkpoints))
          await session.call("site", source.key, command);
        return source;
      },
    );
    await deleteHashes("site", site.hashes);
    // Clear the uplink status that the site's nodes show. Only Atoll has this command. The site's other uplinks
    // reappear with their next report.
    for (const peer of session.site.primaries) await peer.connection?.call(["UPLINK", "FORGET"]);
    const done =
      `Removed the checkpoints from ${counted(cleaned.length, "key")} at the site, ` +
      `and ${counted(hashes.length + clocks.length, "key")} at the centre.`;
    if (denied.length === 0) return done;
    return (
      `${done}\nThe user may not run DEL, so the streams that the uplink used to read the centre's clock remain. ` +
      `To remove them, run this at the centre: DEL ${denied.join(" ")}`
    );
  }
}

function tracesLine({ source, keyState }: SiteKey): string {
  const read = Math.max(0, ...keyState.checkpoints.map(({ watermark }) => watermark.count));
  const unsent = Math.min(keyState.length, keyState.added - read);
  const traces = keyState.hasOutbox ? "checkpoints and the outbox's group" : "checkpoints";
  return `${shownKey(source.key)}: ${traces}${unsent > 0 ? `; at least ${itemsText(source, unsent)} unsent` : ""}`;
}
