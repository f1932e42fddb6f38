/**
 * The sweep: runs every shape of `shapes.ts` through each chosen interface, beside Redis 8.8, at a usual size and at ten
 * times that. Each round is one long pipeline, so that the figure is the cost of the command and not that of the socket.
 */
import { type Programs, progress, say } from "../pair.ts";
import { type Choice, profile } from "../peers/cost.ts";
import type { Mode } from "../server.ts";
import { type Cost, type Finding, summaryOf, tableOf } from "./findings.ts";
import { INTERFACE_TITLES, type InterfaceName, type Lineup, Stage } from "./interfaces.ts";
import { Meter } from "./meter.ts";
import { preparation } from "./samples.ts";
import { respSender, senderTo } from "./senders.ts";
import { allShapes, type Shape } from "./shapes.ts";

interface Plan extends Choice {
  readonly interfaces: readonly InterfaceName[];
}

/** A first round with at most this ratio is believed. Otherwise the runtime may still be compiling the command's code. */
const CLEAR_RATIO = 1;
const WARM_UP_ROUNDS = 10;
const SHARED_WARM_UP_ROUNDS = 100;

export async function measureSweep(plan: Plan, programs: Programs): Promise<void> {
  const chosen = allShapes().filter(({ title }) => plan.only.test(title));
  if (chosen.length === 0) throw new Error(`--only matches no call of the sweep`);
  for (const name of plan.interfaces) {
    const findings: Finding[] = [];
    let left = chosen;
    // Only the node's own port knows the commands of a cluster. It gets them in a second pass.
    const modes: Mode[] = name === "node" ? ["standalone", "cluster"] : ["standalone"];
    for (const mode of modes) {
      if (left.length === 0) break;
      await using stage = new Stage(programs);
      const lineup = await stage.lineup(name, mode);
      await warmUp(lineup);
      const refused = [];
      for (const shape of left) {
        progress(`${name}: ${shape.title}`);
        const costs = await costsOf(shape, lineup, plan);
        if (costs === undefined) refused.push(shape);
        else findings.push({ shape, costs });
      }
      left = refused;
    }
    progress("");
    say(`\n${INTERFACE_TITLES[name]}: microseconds of processor time for a call\n`);
    say(`${tableOf(findings)}\n${summaryOf(findings)}`);
    if (left.length > 0)
      say(
        `\nRefused by Atoll or by both peers:\n${left.map(({ title }) => `  ${title}\n`).join("")}`,
      );
  }
}

/** Prepares all servers, and lets the runtime compile what all calls share. */
async function warmUp({ atoll, peers }: Lineup): Promise<void> {
  for (const { port } of [atoll, ...peers]) {
    using admin = await respSender(port);
    await admin.prepare(preparation)();
  }
  const commands = [
    ["SET", "{t}k", "v"],
    ["CLIENT", "ID"],
    ["PUBLISH", "c", "m"],
    ["EVAL", "return 1", "1", "{t}k"],
  ];
  using sender = await senderTo(atoll);
  // Equal commands follow each other. With several shards, each change of kind would wait for a round trip.
  const send = sender.prepare(commands.flatMap((command) => Array(250).fill(command)));
  for (let round = 0; round < SHARED_WARM_UP_ROUNDS; round++) await send();
}

/** Returns undefined if Atoll refuses the shape, or if no peer takes it. */
async function costsOf(shape: Shape, lineup: Lineup, plan: Plan): Promise<Cost[] | undefined> {
  const costs = [];
  for (const size of shape.sizes) {
    await using atoll = await Meter.open(lineup.atoll, shape, size);
    if (atoll === undefined) return undefined;
    await using peer = await firstPeer(lineup, shape, size);
    if (peer === undefined) return undefined;
    const pids = lineup.atoll.servers.map(({ pid }) => pid);
    await using _ = profile(plan, `${shape.title} ${size}`, pids);
    costs.push(await compare(peer, atoll, plan.rounds));
  }
  return costs;
}

async function firstPeer(
  { peers }: Lineup,
  shape: Shape,
  size: number,
): Promise<Meter | undefined> {
  for (const target of peers) {
    const meter = await Meter.open(target, shape, size);
    if (meter !== undefined) return meter;
  }
  return undefined;
}

async function compare(peer: Meter, atoll: Meter, rounds: number): Promise<Cost> {
  await peer.calibrate();
  await atoll.calibrate();
  const first = await inTurns(peer, atoll, 1);
  if (first.atoll <= first.peer * CLEAR_RATIO) return first;
  for (let round = 0; round < WARM_UP_ROUNDS; round++) await atoll.round();
  await atoll.calibrate();
  return await inTurns(peer, atoll, rounds);
}

/** The two take turns, because the speed of a shared machine drifts. Returns the turn with the median ratio. */
async function inTurns(peer: Meter, atoll: Meter, rounds: number): Promise<Cost> {
  const turns: Cost[] = [];
  for (let round = 0; round < rounds; round++)
    turns.push({ peer: await peer.round(), atoll: await atoll.round() });
  turns.sort((left, right) => left.atoll / left.peer - right.atoll / right.peer);
  return turns[Math.floor(rounds / 2)];
}
