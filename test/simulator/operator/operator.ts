/** The simulated operator, who runs the real `atoll recover`, reads its output, and does what it says. */
import { Observer } from "../../../src/cli/recover/observer.ts";
import { perform } from "../../../src/cli/recover/perform.ts";
import { RecoverySession } from "../../../src/cli/recover/session.ts";
import { BrokenInvariant } from "../checks.ts";
import type { SimBox } from "../site/box.ts";
import type { BoxNode } from "../site/node.ts";
import { demand } from "../site/rules.ts";
import type { SiteWorld } from "../site/world.ts";
import type { Write } from "../writes.ts";
import { historyOf, type Ledger } from "./ledger.ts";
import type { Shelf } from "./shelf.ts";
import { afterRound, targetOn } from "./target.ts";

interface Mood {
  readonly confirms: boolean;
  /** `--alone`. */
  readonly isAlone?: boolean;
  /** The command is interrupted after this many steps, or after this time. */
  readonly stepsMax?: number;
  readonly patienceMs?: number;
}

const runsMax = 10;

export class Operator {
  hasConfirmed = false;

  constructor(
    private readonly world: SiteWorld,
    private readonly shelf: Shelf,
    private readonly ledger: Ledger,
  ) {}

  /** Returns the output of one run. Its last line is "healthy", unless more must be done. */
  async recover(
    { confirms, isAlone, stepsMax = Infinity, patienceMs = Infinity }: Mood,
    box = this.anyBox(),
  ): Promise<string> {
    const { world } = this;
    const target = targetOn(box);
    const observer = new Observer(target, isAlone);
    const endMs = world.nowMs + patienceMs;
    const ended = Promise.withResolvers();
    // The command catches errors, so both Ctrl-C and a broken rule end it by never letting it continue.
    const halt = (error?: unknown) =>
      new Promise(() => (error ? ended.reject(error) : ended.resolve()));
    let output = "";
    let stepCount = 0;
    world.note(`--- atoll recover on ${box.name}`);
    const session = new RecoverySession(
      { isDryRun: false, isConfirmed: false, keep: undefined },
      {
        poll: async () => {
          if (box.keeper === undefined || world.nowMs > endMs || stepCount >= stepsMax)
            await halt();
          return observer.poll();
        },
        perform: async (step, situation) => {
          stepCount++;
          try {
            if (step.kind === "takeOver") this.checkHeir(world.nodeOf(step.heir.id));
            await perform(target, step, situation);
            world.run(world.prng.below(100));
          } catch (error) {
            if (error instanceof BrokenInvariant) await halt(error);
            throw error;
          }
        },
        ask: async (question) => {
          world.run(world.prng.below(300));
          if (!confirms) return "";
          if (!question.includes("'yes'")) return this.choose(output);
          this.hasConfirmed = true;
          this.ledger.giveUp(output, world.nowMs);
          return "yes";
        },
        print: (text) => {
          output += `${text}\n`;
          world.note(text.replace(/^/gm, "> "));
        },
        showProgress: () => {},
        sleep: async (ms) => world.run(ms),
        nowMs: () => world.nowMs,
      },
    );
    await Promise.race([session.run(), ended.promise]).catch((error) => {
      // A node that has only just stopped ends the command, which is then repeated.
      if (!error.message.startsWith("Cannot ask")) throw error;
    });
    return output;
  }

  /** Does what the command says until the site is healthy. `fill` starts the old card or an empty one in a vacant bay. */
  async followAdvice(confirms: boolean, fill: (bay) => void): Promise<void> {
    const { world, shelf } = this;
    for (let run = 0; run < runsMax; run++) {
      // A removed box says that it can join again with an empty folder.
      for (const bay of shelf.bays) if (bay.box?.hasEnded) shelf.startEmpty(bay, false);
      const output = await this.recover({ confirms });
      const [, advice = ""] = output.split("What to do: ");
      // Spares that joined and were taken away again may have made the site larger than the shelf.
      if (advice.includes("are not enough") && shelf.vacant.length === 0) shelf.addEmpty();
      const [, lost] = /atoll leave --box (\S+:\d+)/.exec(advice) ?? [];
      if (lost) afterRound(this.anyBox()).submit({ kind: "dismiss", name: lost, losesData: false });
      else if (
        /Bring back|with the old files|that replace the lost/.test(confirms ? advice : output)
      )
        shelf.vacant.forEach(fill);
      world.run(500);
      if (/^healthy$/m.test(output) && this.isHealthy) return;
    }
    throw new BrokenInvariant(`the advice does not lead to a healthy site\n${world.describe()}`);
  }

  private get isHealthy(): boolean {
    return this.shelf.running.every(
      ({ keeper, clockMs }) => keeper.healthAt(clockMs).level === "healthy",
    );
  }

  private anyBox(): SimBox {
    const usable = () => this.shelf.running.filter(({ keeper }) => keeper.lines().length > 0);
    this.world.until("a box has started", 5000, () => usable().length > 0);
    return this.world.prng.pick(usable());
  }

  /** Counts the writes of this node that led to the last confirmed one. */
  private currency(node: BoxNode, last: Write): number {
    return historyOf(node.data.values.get(last.slot)).intersection(historyOf(last)).size;
  }

  private checkHeir(heir: BoxNode): void {
    const primary = heir.state.myself.primary;
    for (const last of this.ledger.lastWrites.filter(
      ({ slot }) => heir.state.owners[slot] === primary,
    )) {
      const better = this.shelf.running
        .flatMap(({ nodes }) => nodes)
        .find((node) => this.currency(node, last) > this.currency(heir, last));
      demand(
        better === undefined,
        () => `an older copy is promoted: ${heir.name}, not ${better.name}`,
      );
    }
  }

  /** Asked to choose, the operator looks at the data of the offered copies, and recognizes the current one. */
  private choose(output: string): string {
    const offer = output.slice(output.lastIndexOf("Each line"));
    const worth = (name: string): number => {
      const [host, port] = name.split(":");
      const node = this.world.boxAt(host).nodes.find((each) => each.port === Number(port));
      return this.ledger.lastWrites.reduce((sum, last) => sum + this.currency(node, last), 0);
    };
    return offer
      .match(/(?<=^ {2})[\w.]+:\d+/gm)
      .sort((left, right) => worth(right) - worth(left))[0];
  }
}
