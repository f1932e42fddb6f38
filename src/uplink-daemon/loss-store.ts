/**
 * Keeps the losses that the centre has not heard of in a hash at the site, so that the next process reports them. It
 * could not count those of a deleted key again.
 *
 * If keys have disappeared and none of the others was ever sent, the site looks new, and a centre that has lost
 * everything would seem to lack nothing. The hash then also holds `closedWord`.
 *
 * The hash has a field for each centre. Applications can see it, so it exists only while one of these reasons holds.
 */
import { fieldsOf } from "../resp/reply.ts";
import { lossesIn, lossesText } from "../uplink/ledger.ts";
import { checksumOf, lossesKeyOf } from "../uplink/names.ts";
import { hasSent } from "../uplink/watermarks.ts";
import type { Forwarder } from "./forwarder.ts";
import type { UplinkOptions } from "./options.ts";

const storedMax = 1000;
/** No other ID begins with this letter, because they are hexadecimal. */
const adoptedWatermark = "x";
const closedWord = "keys-deleted";

/** Asking first avoids a refusal, which the server would record as a security event. */
const rightsScript = `#!lua flags=no-writes
local may, key = redis.acl_check_cmd, ARGV[1]
return may('HGETALL', key) and may('HSET', key, '', '') and may('HDEL', key, '') and 1 or 0`;

const saveScript = `#!lua flags=allow-oom
if ARGV[2] == '' then return redis.call('HDEL', KEYS[1], ARGV[1]) end
return redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])`;

export class LossStore {
  private state: "unread" | "read" | "denied" = "unread";
  private saved = { text: "", outline: "", atMs: -Infinity };
  private askedMs = -Infinity;
  private running: Promise<void> | undefined;
  private readonly key: string;
  private readonly field: string;

  constructor(
    private readonly forwarder: Pick<Forwarder, "site" | "ledger" | "keys">,
    private readonly options: UplinkOptions,
  ) {
    this.key = lossesKeyOf(options.prefix);
    this.field = checksumOf(options.centreName);
  }

  get isLoaded(): boolean {
    return this.state !== "unread";
  }

  get hasUnsaved(): boolean {
    const { ledger } = this.forwarder;
    return this.state === "denied" && (ledger.toKeep(1).length > 0 || this.wronglyLooksNew);
  }

  private get wronglyLooksNew(): boolean {
    const { ledger, keys } = this.forwarder;
    if (!ledger.census.hasClosed) return false;
    return !keys.values().some(({ track }) => hasSent(track.checkpoints.stored));
  }

  /** Loads the losses of earlier processes at first, and saves changes afterwards. Must be called regularly. */
  async sync(nowMs: number): Promise<void> {
    const mayRetry = this.hasUnsaved && nowMs >= this.askedMs + this.options.site.timeoutMs;
    if ((this.state === "denied" && !mayRetry) || !this.forwarder.site.isReached) return;
    this.askedMs = nowMs;
    this.running ??= (this.state === "read" ? this.save(nowMs) : this.load()).finally(() => {
      this.running = undefined;
    });
    await this.running;
  }

  private async load(): Promise<void> {
    const { key } = this;
    const { site, ledger } = this.forwarder;
    const { reply: rights } = await site.callFor(key, ["EVAL", rightsScript, "0", key]);
    if (rights?.text === "0") this.state = "denied";
    if (rights?.text !== "1") return;
    const { reply } = await site.callFor(key, ["HGETALL", key]);
    if (reply === undefined || reply.type === "error") return;
    const fields = fieldsOf(reply);
    this.saved.text = fields.get(this.field)?.text ?? "";
    // Another field may be for a former address of our centre. It stays, because it may also be for a second centre.
    // Its totals get IDs of their own, so that they cannot hide a smaller loss of the same key at our centre.
    for (const [field, { text }] of fields) {
      ledger.census.hasClosed ||= text.includes(closedWord);
      for (const [id, total] of lossesIn(text)) {
        const keepsId = field === this.field || id.startsWith(adoptedWatermark);
        ledger.adopt([keepsId ? id : adoptedWatermark + id, total]);
      }
    }
    this.state = "read";
  }

  private async save(nowMs: number): Promise<void> {
    const { key, saved, wronglyLooksNew } = this;
    const { site, ledger } = this.forwarder;
    const losses = ledger.toKeep(storedMax);
    const text = `${lossesText(losses)} ${wronglyLooksNew ? closedWord : ""}`.trim();
    // To spare the disk, totals that merely grow are saved only once in each timeout.
    const outline = `${losses.length} ${ledger.waiting} ${wronglyLooksNew}`;
    const isDue = outline !== saved.outline || nowMs >= saved.atMs + this.options.centre.timeoutMs;
    if (text === saved.text || !isDue) return;
    const { reply } = await site.callFor(key, ["EVAL", saveScript, "1", key, this.field, text]);
    if (reply?.type === "integer") this.saved = { text, outline, atMs: nowMs };
  }
}
