/** The cache of Lua scripts behind EVAL, EVALSHA and SCRIPT. */
import type { Script } from "./script-run.ts";

/**
 * Maximum number of cached scripts that were sent only with EVAL; beyond it, such scripts are evicted. Otherwise
 * applications that embed their data in script text would fill the memory. Redis has done the same since 7.4.
 */
const evalScriptsMax = 500;
/** What the records of a script take beside its text, in the host and in Lua. */
const bytesPerScript = 256;

/** Returns what a script or library with this text counts against the limits on texts. */
export function countedBytes(text: { readonly length: number }): number {
  return text.length + bytesPerScript;
}

/** The scripts that the server knows, by SHA-1 and by text. */
export class ScriptCache {
  private readonly byName = new Map<string, Script>();
  /** Finding a script by its text is faster than computing its SHA-1. */
  private readonly byText = new Map<string, Script>();
  /** Those that SCRIPT LOAD has not sent, in no order. */
  private readonly evictable: Script[] = [];
  private evictableBytes = 0;
  /** The `countedBytes` of the scripts that SCRIPT LOAD has sent. */
  loadedBytes = 0;
  private uses = 0;

  /** `onRemoved` is called for each script that is forgotten. `evictableBytesMax` limits the scripts of EVAL. */
  constructor(
    private readonly onRemoved: (script: Script, isEvicted: boolean) => void,
    private readonly evictableBytesMax: () => number,
  ) {}

  get size(): number {
    return this.byName.size;
  }

  all(): Iterable<Script> {
    return this.byName.values();
  }

  /** Finds a script by its SHA-1, in upper or lower case. */
  find(name: string): Script | undefined {
    return this.byName.get(name) ?? this.byName.get(name.toLowerCase());
  }

  findText(text: string): Script | undefined {
    return this.byText.get(text);
  }

  /** Adds a script that is new. One that is loaded or held takes the place of no other. */
  add(script: Script): void {
    this.byName.set(script.name, script);
    this.byText.set(script.text, script);
    if (script.isLoaded) this.loadedBytes += countedBytes(script.text);
    if (script.isLoaded || script.isHeld) return;
    this.noteUse(script);
    this.addEvictable(script);
    // The new script is about to run, so it stays even if it exceeds the limit on its own.
    this.trim(1);
  }

  private addEvictable(script: Script): void {
    this.evictable.push(script);
    this.evictableBytes += countedBytes(script.text);
  }

  private removeEvictable(script: Script): void {
    const index = this.evictable.indexOf(script);
    if (index < 0) return;
    this.evictable.splice(index, 1);
    this.evictableBytes -= countedBytes(script.text);
  }

  /** Evicts scripts until the limits are met, or only `keptCount` are left. */
  trim(keptCount = 0): void {
    const { evictable } = this;
    const bytesMax = this.evictableBytesMax();
    while (evictable.length > keptCount) {
      if (evictable.length <= evalScriptsMax && this.evictableBytes <= bytesMax) return;
      this.evict();
    }
  }

  /** Keeps a script until `clear`. */
  keep(script: Script): void {
    if (script.isLoaded) return;
    script.isLoaded = true;
    this.loadedBytes += countedBytes(script.text);
    this.removeEvictable(script);
  }

  /** Ends the site's hold on a script. If clients of this node have used it, the usual rules apply to it again. */
  release(script: Script): void {
    script.isHeld = false;
    if (script.isLoaded || this.evictable.includes(script)) return;
    if (script.lastUse === 0) this.remove(script);
    else {
      this.addEvictable(script);
      this.trim(1);
    }
  }

  /** A use only leaves a number. The search is left to `evict`, which follows a compilation that costs far more. */
  noteUse(script: Script): void {
    script.lastUse = ++this.uses;
  }

  clear(): void {
    for (const script of this.byName.values()) this.remove(script);
    this.evictable.length = 0;
    this.evictableBytes = 0;
    this.loadedBytes = 0;
  }

  /** Forgets the script that has not run for the longest time. */
  private evict(): void {
    const { evictable } = this;
    const oldest = evictable.reduce((old, each) => (each.lastUse < old.lastUse ? each : old));
    this.removeEvictable(oldest);
    if (!oldest.isHeld) this.remove(oldest, true);
  }

  private remove(script: Script, isEvicted = false): void {
    this.byName.delete(script.name);
    this.byText.delete(script.text);
    this.onRemoved(script, isEvicted);
  }
}
