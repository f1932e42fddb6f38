/** The limits here are the manual's. They are not derived from the product's constants, so that a change is noticed. */
import { switchOff } from "../site/faults.ts";
import { demand } from "../site/rules.ts";
import { Trial } from "./trial.ts";

const afterDeathMs = 1000;
const afterSilenceMs = 3500;
const afterTimeoutMs = 6300;

function death(trial: Trial): void {
  trial.untilReplicated();
  trial.kill();
  trial.untilServed(afterDeathMs);
  const isDown = ({ keeper, clockMs }) => keeper.healthAt(clockMs).level === "down";
  if (!trial.isDurable)
    trial.world.until("the verdict follows", 700, () => !trial.site.boxes.some(isDown));
  trial.recover();
}

/** Some replicas lack writes, but too few to be barred from an election after the node timeout. */
function deathWithLag(trial: Trial): void {
  const { world, replicas } = trial;
  const { network, prng } = world;
  for (const replica of replicas) if (prng.chance(0.7)) network.slowReplication(replica, 300);
  world.run(prng.below(1500));
  trial.kill(prng.pick([1000, 2000, 8000]));
  network.heal();
  network.delayMaxMs = prng.pick([5, 50, 200]);
  trial.untilServed();
  network.delayMaxMs = 5;
  trial.recover();
}

/**
 * The report is held up until the primary serves again. Its replicas have not synchronized since, so they still have
 * exactly the data that the report asks for. The primary may even have died a second time.
 */
function lateReport(trial: Trial): void {
  const { world, site, primary, replicas } = trial;
  trial.untilReplicated();
  const deaths = [trial.kill() ?? []].flat();
  primary.death = undefined;
  if (!trial.isDurable) for (const { data } of replicas) world.network.wall(data, primary.data);
  trial.untilServed();
  world.run(500);
  if (!trial.isDurable && world.prng.chance(0.5)) trial.kill();
  trial.withoutElection(() => {
    for (let count = 0; count < 20; count++) {
      for (const node of site.nodes) node.handle({ kind: "absences", deaths, silentNodeIds: [] });
      world.run(50);
    }
  });
  trial.recover();
}

/** The winner's box loses power after it has saved its victory, and before any other node has heard of that. */
function unheardWinner(trial: Trial): void {
  const { world, replicas } = trial;
  trial.untilReplicated();
  trial.kill();
  const winner = () => replicas.find(({ slotCount }) => slotCount > 0);
  const endMs = world.nowMs + afterDeathMs;
  while (winner() === undefined && world.nowMs < endMs) world.step();
  if (winner() !== undefined) switchOff(winner().box);
  trial.untilServed();
  world.run(2000);
  trial.recover();
}

function powerCut(trial: Trial, isEarly = trial.isDurable): void {
  switchOff(trial.box);
  const outageMs = trial.untilServed(isEarly ? afterSilenceMs : afterTimeoutMs);
  demand(
    isEarly || outageMs >= trial.world.nodeTimeoutMs,
    () => `an election after ${outageMs} ms`,
  );
  trial.recover({ mayLose: true });
}

/** The other boxes see the same box fail three times, so that they wait for the node timeout in the end. */
function repeatedCuts({ site, world, primary }: Trial): void {
  powerCut(new Trial(site));
  for (const isEarly of [undefined, false]) {
    if (primary.slotCount === 0) primary.order({ kind: "failover", mode: "normal" });
    world.run(2000);
    powerCut(new Trial(site), isEarly);
  }
}

/**
 * A silent link is replaced after half the node timeout, and TCP repeats the attempt to connect at growing intervals.
 * In the simulator, the last one before the timeout comes 3.9 s after the first missing ping. A longer cut may cause an
 * election.
 */
function shortCut(trial: Trial): void {
  const { world, site, box } = trial;
  trial.withoutElection(() => {
    for (const other of site.boxes) if (other !== box) world.network.block(box, other);
    world.run(world.prng.below(trial.isDurable ? 1300 : 3850));
    world.network.heal();
  });
  trial.recover();
}

/** Only the node or only its box stands still, or the silence is seen by one replica alone. */
function partialSilence(trial: Trial): void {
  const { world, primary, box, replicas } = trial;
  const durationMs = 3000 + world.prng.below(1500);
  trial.withoutElection(() => {
    world.prng.pick([
      () => primary.sleep(durationMs),
      () => Object.assign(box, { frozenUntilMs: world.nowMs + durationMs }),
      () => world.network.block(box, replicas[0].box),
    ])();
    world.run(durationMs);
    world.network.heal();
  });
  trial.recover();
}

export const stories = {
  death,
  deathWithLag,
  lateReport,
  unheardWinner,
  powerCut,
  repeatedCuts,
  shortCut,
  partialSilence,
};
