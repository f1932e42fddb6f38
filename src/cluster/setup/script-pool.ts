/** A set of shared scripts with a limit in bytes. When it is full, the oldest scripts are dropped. */
import { scriptOverheadBytes } from "../limits.ts";
import type { ScriptLabel } from "./messages.ts";
import { SendBudget } from "./send-budget.ts";

export interface SharedScript {
  readonly label: ScriptLabel;
  readonly text: string;
}

export class ScriptPool {
  /** The scripts that this node has yet to broadcast. */
  readonly unsent = new Set<SharedScript>();
  private readonly scripts = new Map<string, SharedScript>();
  private readonly budget = new SendBudget();
  private bytes = 0;

  constructor(private readonly bytesMax: number) {}

  all(): Iterable<SharedScript> {
    return this.scripts.values();
  }

  find(name: string): SharedScript | undefined {
    return this.scripts.get(name);
  }

  hasRoomFor(text: string): boolean {
    return this.bytes + text.length + scriptOverheadBytes <= this.bytesMax;
  }

  /** Adds a script that is not in the pool yet. Returns the names of the scripts that were evicted to make room. */
  add(script: SharedScript): string[] {
    const dropped: string[] = [];
    for (const name of this.scripts.keys()) {
      if (this.hasRoomFor(script.text)) break;
      this.delete(name);
      dropped.push(name);
    }
    this.scripts.set(script.label.name, script);
    this.bytes += script.text.length + scriptOverheadBytes;
    return dropped;
  }

  delete(name: string): void {
    const script = this.scripts.get(name);
    if (script === undefined) return;
    this.scripts.delete(name);
    this.unsent.delete(script);
    this.bytes -= script.text.length + scriptOverheadBytes;
  }

  /** Returns as many of the unsent scripts as the budget allows now. */
  takeUnsent(nowMs: number): SharedScript[] {
    const taken: SharedScript[] = [];
    for (const script of this.unsent) {
      if (!this.budget.take(script.text.length, nowMs)) break;
      this.unsent.delete(script);
      taken.push(script);
    }
    return taken;
  }
}
