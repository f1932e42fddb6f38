/** The cache of Lua scripts behind EVAL, EVALSHA and SCRIPT. */
import type { Script } from "./script-run.ts";

/**
 * Maximum number of cached scripts that were sent only with EVAL; beyond it, such scripts are evicted. Otherwise
 * applications that embed their data in script text would fill the memory. Redis has done the same since 7.4.
 */
const evalScriptsMax = 500;

/** The scripts that the server knows, by SHA-1 and by text. */
export class ScriptCache {
  private readonly byName = new Map<string, Script>();
  /** Finding a script by its text is faster than computing its SHA-1. */
  private readonly byText = new Map<string, Script>();
  /** Those that SCRIPT LOAD has not sent, in no order. */
  private readonly evictable: Script[] = [];
  private uses = 0;

  /** `onRemoved` is called for each script that is forgotten. */
  constructor(private readonly onRemoved: (script: Script, isEvicted: boolean) => void) {}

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
    if (script.isLoaded || script.isHeld) return;
    if (this.evictable.length === evalScriptsMax) this.evict();
    this.evictable.push(script);
    this.noteUse(script);
  }

  /** Keeps a script until `clear`. */
  keep(script: Script): void {
    if (script.isLoaded) return;
    script.isLoaded = true;
    const index = this.evictable.indexOf(script);
    if (index >= 0) this.evictable.splice(index, 1);
  }

  /** Ends the site's hold on a script. If clients of this node have used it, the usual rules apply to it again. */
  release(script: Script): void {
    script.isHeld = false;
    if (script.isLoaded || this.evictable.includes(script)) return;
    if (script.lastUse === 0) this.remove(script);
    else if (this.evictable.push(script) > evalScriptsMax) this.evict();
  }

  /** A use only leaves a number. The search is left to `evict`, which follows a compilation that costs far more. */
  noteUse(script: Script): void {
    script.lastUse = ++this.uses;
  }

  clear(): void {
    for (const script of this.byName.values()) this.remove(script);
    this.evictable.length = 0;
  }

  /** Forgets the script that has not run for the longest time. */
  private evict(): void {
    const { evictable } = this;
    const oldest = evictable.reduce((old, each) => (each.lastUse < old.lastUse ? each : old));
    evictable.splice(evictable.indexOf(oldest), 1);
    if (!oldest.isHeld) this.remove(oldest, true);
  }

  private remove(script: Script, isEvicted = false): void {
    this.byName.delete(script.name);
    this.byText.delete(script.text);
    this.onRemoved(script, isEvicted);
  }
}
