/**
 * Simulates the heartbeats of a box and its nodes while the box rests (stops polling). It also checks that the box
 * never reports a healthy site on the basis of stale information.
 */
import { splitAddress } from "../../../src/base/net/address.ts";
import type { Keeper } from "../../../src/keeper/core.ts";
import { passes } from "./calls.ts";
import type { Box, BoxNode } from "./node.ts";
import { demand } from "./rules.ts";
import type { SiteWorld } from "./world.ts";

/** The promise to users. It is not derived from the keeper's limits, so that a change of those is noticed. */
const healthyMsMax = 2500;

export class Heartbeats {
  /** By the true time: when each box sent the newest message that this one has read, and when each node last spoke. */
  private readonly heardMs = new Map<string, number>();
  /** The heartbeats that wait in the sockets. */
  private readonly unread: (() => void)[] = [];
  /** Set during a rest. It begins the next round. */
  private onWake: (() => void) | undefined;

  constructor(
    private readonly world: SiteWorld,
    private readonly box: Box,
    private readonly keeper: Keeper,
  ) {}

  hear({ name }: Box | BoxNode, sentMs: number): void {
    this.heardMs.set(name, Math.max(sentMs, this.heardMs.get(name) ?? 0));
  }

  rest(onWake: () => void): void {
    const { world, box, keeper } = this;
    world.note(`${box.name} rests`);
    this.onWake = onWake;
    const repeat = (pauseMs: () => number, timers: Pick<Box, "later">, act: () => void): void =>
      timers.later(pauseMs(), () => {
        if (this.onWake !== onWake || box.keeper !== keeper) return;
        act();
        repeat(pauseMs, timers, act);
      });
    repeat(
      () => Math.max(1, keeper.rest.checkMs - box.clockMs),
      box,
      () => this.check(),
    );
    // A node's cron rounds may be a tenth further apart than the heartbeats, and they go on while its box is frozen.
    const cronMs = (): number => keeper.rest.periodMs * world.prng.pick([0.5, 1, 1.1]);
    for (const node of box.nodes)
      repeat(cronMs, { later: (ms, act) => world.after(ms, act) }, () => node.beat());
  }

  wake(reason: string): void {
    const { onWake } = this;
    if (onWake === undefined) return;
    this.world.note(`${this.box.name} wakes: ${reason}`);
    this.onWake = undefined;
    this.keeper.rest.end();
    this.box.later(0, onWake);
  }

  receive(sender: Box, runId: string, wallMs: number, sentMs: number): void {
    this.unread.push(() => {
      this.hear(sender, sentMs);
      this.keeper.onHeartbeat(runId, wallMs, this.box.clockMs);
    });
  }

  /** "Healthy" needs a recent sign of life from each of the box's nodes, and from each box that it counts on. */
  checkVerdict(): void {
    const { world, box, keeper } = this;
    if (keeper.healthAt(box.clockMs).level !== "healthy") return;
    for (const { name } of [...box.nodes, ...this.peers]) {
      const ageMs = world.nowMs - (this.heardMs.get(name) ?? world.nowMs);
      // The box cannot know how long the answer took from which it has the other's clock.
      const isFresh = ageMs <= healthyMsMax + world.callTimeoutMs;
      demand(
        isFresh,
        () => `${box.name} says healthy with facts of ${name} that are ${ageMs} ms old`,
      );
    }
  }

  private get peers(): Box[] {
    const { world, box } = this;
    return box.answers
      .flatMap(
        (answer) => ("report" in answer && world.boxAt(splitAddress(answer.contact).host)) || [],
      )
      .filter((peer) => peer !== box);
  }

  private check(): void {
    const { world, box, keeper } = this;
    const { clockMs, wallOffsetMs, nodes } = box;
    for (const read of this.unread.splice(0)) read();
    for (const node of nodes) this.hear(node, node.beatMs);
    const pulse = {
      changeCount: nodes.reduce((sum, node) => sum + node.changeCount, 0),
      nodesHeardMs: clockMs - Math.max(...nodes.map(({ beatMs }) => world.nowMs - beatMs)),
      wallOffsetMs,
    };
    const reason = box.diskTrouble ?? keeper.rest.check(pulse, clockMs);
    if (reason !== undefined) {
      this.wake(reason);
      return;
    }
    this.checkVerdict();
    world.rules.noteRound(box);
    const { runId } = keeper.report();
    const sentMs = world.nowMs;
    for (const peer of this.peers) {
      if (world.prng.chance(world.faults.heartbeatLoss)) continue;
      world.after(world.network.delay() + world.faults.heartbeatDelayMs, () => {
        if (passes(world, box, peer) && !world.isWalled(box, peer))
          peer.heartbeats?.receive(box, runId, clockMs + wallOffsetMs, sentMs);
      });
    }
  }
}
