/**
 * One node's copy of the Lua scripts that are shared across its site. `site-setup.ts` exchanges them with the other
 * nodes.
 */
import { bytesText } from "../../base/text/format.ts";
import {
  evalScriptsBytesMax,
  namedScriptsBytesMax,
  sharedScriptBytesMax,
} from "../../cluster/limits.ts";
import { compareVersions, type ScriptLabel, type Version } from "../../cluster/setup/messages.ts";
import { ScriptPool, type SharedScript } from "../../cluster/setup/script-pool.ts";
import type { BareNode } from "../bare-node.ts";
import type { Script } from "../scripts/script-run.ts";

export class SiteScripts {
  /** The version of the last SCRIPT FLUSH. */
  flush: Version = { epoch: 0, count: 0 };
  /**
   * Scripts that clients use by SHA-1 have their own pool, so that a flood of EVAL scripts can neither evict them nor
   * delay their broadcast.
   */
  private readonly named = new ScriptPool(namedScriptsBytesMax);
  private readonly unnamed = new ScriptPool(evalScriptsBytesMax);
  /** True if this node's script cache may still contain scripts from before the site's latest SCRIPT FLUSH. */
  private isCacheStale = false;
  private readonly warnings = new Set<string>();

  constructor(private readonly node: BareNode) {}

  all(): SharedScript[] {
    return [...this.named.all(), ...this.unnamed.all()];
  }

  find(name: string): SharedScript | undefined {
    return this.named.find(name) ?? this.unnamed.find(name);
  }

  takeUnsent(nowMs: number): SharedScript[] {
    return [...this.named.takeUnsent(nowMs), ...this.unnamed.takeUnsent(nowMs)];
  }

  get hasUnsent(): boolean {
    return this.named.unsent.size + this.unnamed.unsent.size > 0;
  }

  /**
   * Returns true if the script has not been flushed, and this node either does not have it or has an outdated label for
   * it.
   */
  lacks(label: ScriptLabel): boolean {
    if (compareVersions(label, this.flush) < 0) return false;
    const own = this.find(label.name)?.label;
    return own === undefined || compareVersions(label, own) > 0 || (label.isNamed && !own.isNamed);
  }

  /** Adds a script that a client of this primary has used. Returns true if the other nodes must be told. */
  offer({ name, text }: Script, isNamed: boolean, epoch: number): boolean {
    const version = epoch > this.flush.epoch ? { epoch, count: 0 } : this.flush;
    const label = { name, isNamed, epoch: version.epoch, count: version.count };
    if (!this.lacks(label)) return false;
    if (text.length > sharedScriptBytesMax) {
      this.warnOnce(
        `A script of more than ${bytesText(sharedScriptBytesMax)} is not shared with the site`,
      );
      return false;
    }
    const script = this.put({ label, text });
    this.poolOf(script.label).unsent.add(script);
    return true;
  }

  /**
   * Adds a script that another node has sent. Only a script from a primary may evict others, because a node that
   * returns after an outage has old scripts.
   */
  learn(script: SharedScript, isFromPrimary: boolean): void {
    const { label, text } = script;
    if (!this.lacks(label) || text.length > sharedScriptBytesMax) return;
    if (isFromPrimary || this.poolOf(label).hasRoomFor(text)) this.put(script);
  }

  /** Records a new flush version after a client has run SCRIPT FLUSH on this primary. */
  onOwnFlush(epoch: number): void {
    const { flush } = this;
    // Clients send the same SCRIPT FLUSH to all primaries. Counting it once on each could invalidate the script that
    // the client loads next.
    const isRepeated = flush.count > 0 && flush.epoch >= epoch && this.all().length === 0;
    if (!isRepeated)
      this.learnFlush({ epoch: Math.max(epoch, flush.epoch), count: flush.count + 1 });
    this.isCacheStale = false;
  }

  /** Stops sharing the scripts from before this flush. Returns false if the flush is not new. */
  learnFlush(flush: Version): boolean {
    if (compareVersions(flush, this.flush) <= 0) return false;
    this.flush = flush;
    this.isCacheStale = true;
    for (const { label } of this.all()) {
      if (compareVersions(label, flush) >= 0) continue;
      this.poolOf(label).delete(label.name);
      this.node.scripts.release(label.name);
    }
    return true;
  }

  /** Applies another node's flush to the scripts that this node's own clients have sent. */
  dropStale(): void {
    if (!this.isCacheStale) return;
    this.isCacheStale = false;
    this.node.scripts.flush();
    this.fillCache();
  }

  fillCache(): void {
    for (const { text } of this.all()) this.node.scripts.hold(text);
  }

  private put({ label, text }: SharedScript): SharedScript {
    const own = this.find(label.name)?.label ?? label;
    const latest = compareVersions(own, label) > 0 ? own : label;
    const script = { label: { ...latest, isNamed: own.isNamed || label.isNamed }, text };
    this.poolOf(own).delete(label.name);
    this.node.scripts.hold(text);
    const dropped = this.poolOf(script.label).add(script);
    for (const name of dropped) this.node.scripts.release(name);
    if (dropped.length > 0 && script.label.isNamed)
      this.warnOnce(
        `The site keeps only the latest ${bytesText(namedScriptsBytesMax)} of loaded scripts`,
      );
    return script;
  }

  private poolOf({ isNamed }: ScriptLabel): ScriptPool {
    return isNamed ? this.named : this.unnamed;
  }

  private warnOnce(cause: string): void {
    if (this.warnings.has(cause)) return;
    this.warnings.add(cause);
    this.node.log.warning(
      `${cause}. After a failover, a program may get NOSCRIPT, and must load its script again.`,
    );
  }
}
