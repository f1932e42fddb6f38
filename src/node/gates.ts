import { type Gate, Setting } from "../../assembly/settings.ts";
import type { Engine } from "../engine/engine.ts";

/**
 * Sets the engine's gates: flags that make it reject or delay commands, for example while data is loading or on a
 * read-only replica.
 */
export class Gates {
  private gates = 0;

  constructor(private readonly engine: Engine) {}

  set(gate: Gate, on: boolean): void {
    const gates = on ? this.gates | gate : this.gates & ~gate;
    if (gates === this.gates) return;
    this.gates = gates;
    this.engine.setSetting(Setting.Gates, gates);
  }

  has(gate: Gate): boolean {
    return (this.gates & gate) !== 0;
  }
}
