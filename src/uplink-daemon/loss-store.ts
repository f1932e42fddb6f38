/**
 * Stores the losses that the centre has not heard of in a hash at the site, so that the uplink still reports them after
 * a restart. Once a key is deleted, its losses cannot be counted again. The hash has a field for each centre.
 *
 * If keys were deleted and no remaining key has been sent, the site looks new, and a centre that has lost everything
 * would seem to lack nothing. One more field then tells the next process about the deletions.
 *
 * Applications can see the hash, so it exists only while one of its fields is needed.
 */
import { fieldsOf } from "../resp/reply.ts";
import { lossesIn, lossesText } from "../uplink/ledger.ts";
import { checksumOf, lossesKeyOf } from "../uplink/names.ts";
import { hasSent } from "../uplink/watermarks.ts";
import { evidenceOf } from "./evidence.ts";
import type { Forwarder } from "./forwarder.ts";
import type { UplinkOptions } from "./options.ts";

const storedMax = 1000;
/** No other ID begins with this letter, because they are hexadecimal. */
const adoptedWatermark = "x";

/** Asking first avoids a refusal, which the server would record as a security event. */
const rightsScript = `#!lua flags=no-writes
local may, key = redis.acl_check_cmd, ARGV[1]
return may('HGETALL', key) and may('HSET', key, '', '') and may('HDEL', key, '') and 1 or 0`;

/** Writes a field only if it differs, to spare the disk. */
const saveScript = `#!lua flags=allow-oom
if ARGV[2] == '' then return redis.call('HDEL', KEYS[1], ARGV[1]) end
local stored = redis.call('HGETALL', KEYS[1])
for at = 1, #stored, 2 do
  if stored[at] == ARGV[1] and stored[at + 1] == ARGV[2] then return 0 end
end
return redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])`;

/** A field of the hash, as it was last read or saved. */
class Field {
  text = "";
  /** A summary of the text. Changes that leave it the same are saved only once in each timeout. */
  outline = "";
  savedMs = -Infinity;

  constructor(readonly name: string) {}
}

export class LossStore {
  private state: "unread" | "read" | "denied" = "unread";
  private askedMs = -Infinity;
  private running: Promise<void> | undefined;
  private readonly key: string;
  private readonly losses: Field;
  private readonly deletions = new Field("keys-deleted");

  constructor(
    private readonly forwarder: Forwarder,
    private readonly options: UplinkOptions,
  ) {
    this.key = lossesKeyOf(options.prefix);
    this.losses = new Field(checksumOf(options.centreName));
  }

  get isLoaded(): boolean {
    return this.state !== "unread";
  }

  get hasUnsaved(): boolean {
    return this.state === "denied" && this.forwarder.ledger.toKeep(1).length > 0;
  }

  private get isNoteNeeded(): boolean {
    const { ledger, keys } = this.forwarder;
    return (
      ledger.census.hasDeletedKeys &&
      !keys.values().some(({ track }) => hasSent(track.checkpoints.stored))
    );
  }

  /** Loads the losses of earlier processes at first, and saves changes afterwards. Must be called regularly. */
  async sync(nowMs: number): Promise<void> {
    if ((this.state === "denied" && !this.mayRetry(nowMs)) || !this.forwarder.site.isReached)
      return;
    this.askedMs = nowMs;
    this.running ??= (this.state === "read" ? this.save(nowMs) : this.load()).finally(() => {
      this.running = undefined;
    });
    await this.running;
  }

  private mayRetry(nowMs: number): boolean {
    const isDue = nowMs >= this.askedMs + this.options.site.timeoutMs;
    return isDue && (this.hasUnsaved || this.isNoteNeeded);
  }

  private async load(): Promise<void> {
    const { key, losses, deletions } = this;
    const { site, ledger } = this.forwarder;
    const { reply: rights } = await site.callFor(key, ["EVAL", rightsScript, "0", key]);
    if (rights?.text === "0") this.state = "denied";
    if (rights?.text !== "1") return;
    const { reply } = await site.callFor(key, ["HGETALL", key]);
    if (reply === undefined || reply.type === "error") return;
    const fields = fieldsOf(reply);
    for (const field of [losses, deletions]) field.text = fields.get(field.name)?.text ?? "";
    ledger.census.hasDeletedKeys ||= deletions.text !== "";
    // Another field may be for a former address of our centre. It stays, because it may also be for a second centre.
    // Its totals get IDs of their own, so that they cannot hide a smaller loss of the same key at our centre.
    for (const [field, { text }] of fields) {
      for (const [id, total] of lossesIn(text)) {
        const keepsId = field === losses.name || id.startsWith(adoptedWatermark);
        ledger.adopt([keepsId ? id : adoptedWatermark + id, total]);
      }
    }
    this.state = "read";
  }

  private async save(nowMs: number): Promise<void> {
    const { ledger } = this.forwarder;
    const losses = ledger.toKeep(storedMax);
    await this.saveField(
      this.losses,
      lossesText(losses),
      `${losses.length} ${ledger.waiting}`,
      nowMs,
    );
    const { isNoteNeeded } = this;
    // A key that has not been read yet may turn out to have been sent.
    if (isNoteNeeded && !evidenceOf(this.forwarder).isComplete) return;
    const note = isNoteNeeded ? "yes" : "";
    await this.saveField(this.deletions, note, note, nowMs);
  }

  /** A field is saved again after each timeout, because a crash, a failover or a FLUSHALL may have removed it. */
  private async saveField(
    field: Field,
    text: string,
    outline: string,
    nowMs: number,
  ): Promise<void> {
    const isNews = text !== field.text && outline !== field.outline;
    const isOld = nowMs >= field.savedMs + this.options.centre.timeoutMs;
    if ((text === "" && field.text === "") || !(isNews || isOld)) return;
    const { key } = this;
    const { reply } = await this.forwarder.site.callFor(key, [
      "EVAL",
      saveScript,
      "1",
      key,
      field.name,
      text,
    ]);
    if (reply?.type === "integer") Object.assign(field, { text, outline, savedMs: nowMs });
  }
}
