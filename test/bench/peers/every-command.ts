/**
 * Runs each call of `samples.ts` beside Redis 8.8 and Valkey 9.1, at a usual size and at ten times that. Each round is
 * one long pipeline, so that the figure is the cost of the command and not that of the socket. The servers are in a
 * cluster, with files and a replica. Calls that a cluster refuses run without cluster mode.
 */
import { readFileSync } from "node:fs";
import {
  type Argument,
  encodeCommand,
  ReplyError,
  RespClient,
} from "../../support/clients/resp-client.ts";
import { pace } from "../../support/run/time.ts";
import { type Programs, progress, say } from "../pair.ts";
import { table, times } from "../report.ts";
import type { Choice } from "./cost.ts";
import type { Deployment } from "./deployment.ts";
import {
  betterPeer,
  CONTENDERS,
  type Contender,
  type Each,
  type Field,
  inTurns,
  withField,
} from "./field.ts";
import { callsOf, element, preparation, SAMPLES, type SampleGroup } from "./samples.ts";

const SIZES = [100, 1000];
/** Calls in one round, unless it has no time for them. They touch a fifth of each value's elements. */
const CALLS = 4000;
const ROUND_MICROS = 10_000;
const FREEING_MS = 100;
const RATIO_MAX = 1.2;
/** How much faster than the better peer's a cost may grow with the size. It counts if Atoll ends up behind. */
const GROWTH_MAX = 1.5;

/** Lets the runtime compile what all calls share. */
const warmUp = pipelineOf(
  () => [
    ["SET", "k", "v"],
    ["CLIENT", "ID"],
    ["PUBLISH", "c", "m"],
  ],
  1000,
);
const WARM_UP_ROUNDS = 200;

interface Sample {
  readonly group: SampleGroup;
  readonly call: string;
  readonly size: number;
}

function keyCount({ group, call, size }: Sample): number {
  const once = call.startsWith("!");
  if (group.isString) return once ? CALLS : 200;
  return ((once ? 25 : 5) * CALLS) / size;
}

export async function measureEveryCommand(choice: Choice, programs: Programs): Promise<void> {
  const rows = [["call", ...SIZES.flatMap((size) => [`${size}: peer`, "atoll", "ratio"]), ""]];
  let left = Object.entries(SAMPLES)
    .flatMap(([name, group]) => callsOf(group).map((call) => ({ name, group, call })))
    .filter(({ name, call }) => choice.only.test(`${name}: ${call}`));
  for (const isSingle of [false, true]) {
    const calls = left;
    left = [];
    if (calls.length === 0) break;
    await withField(programs, { isSingle }, async (field) => {
      for (const each of CONTENDERS) await pour(field[each], preparation);
      for (let round = 0; round < WARM_UP_ROUNDS; round++) await pour(field.atoll, warmUp);
      for (const { name, group, call } of calls) {
        const title = `${name}: ${call.replace(/^[-!]/, "")}`.slice(0, 60);
        progress(title);
        const measure = async (rounds: number): Promise<string[]> => {
          const figures = [];
          for (const size of SIZES)
            figures.push(await costOf({ group, call, size }, field, rounds));
          return cellsOf(figures);
        };
        const cells = await measure(1);
        if (!isSingle && cells.at(-1)?.includes("REFUSED")) left.push({ name, group, call });
        // At first the runtime may still be compiling the command's code.
        else rows.push([title, ...(cells.at(-1) === "" ? cells : await measure(choice.rounds))]);
      }
    });
  }
  progress("");
  say("\nMicroseconds of processor time per call, of the better later server and of Atoll\n");
  say(table(rows));
}

function cellsOf(figures: readonly Each<number>[]): string[] {
  const ratios = figures.map((each) => each.atoll / betterPeer(each));
  const [usual, large] = ratios as [number, number];
  const marks = [
    ratios.some(Number.isNaN) && "REFUSED",
    ratios.some((ratio) => ratio > RATIO_MAX) && `above ${RATIO_MAX}`,
    large > 1 && large / usual > GROWTH_MAX && "grows faster",
  ];
  const cells = figures.flatMap((each, at) => [
    betterPeer(each).toFixed(2),
    each.atoll.toFixed(2),
    times(ratios[at] as number),
  ]);
  return [...cells, marks.filter(Boolean).join(", ")];
}

async function costOf(sample: Sample, field: Field, rounds: number): Promise<Each<number>> {
  const mark = /^[-!]/.exec(sample.call)?.[0];
  const countMax = mark === "!" ? keyCount(sample) : CALLS;
  const runners: Partial<Each<() => Promise<number>>> = {};
  for (const name of CONTENDERS) {
    const server = field[name];
    await create(server, sample);
    const commandsOf = await tryCall(server, sample);
    if (commandsOf === undefined) continue;
    let count = 50;
    let bytes = pipelineOf(commandsOf, count);
    runners[name] = async () => {
      if (mark !== undefined) await create(server, sample);
      const micros = (await pour(server, bytes, /^!(DEL|UNLINK) /.test(sample.call))) / count;
      const fitting = Math.min(countMax, Math.ceil(ROUND_MICROS / micros));
      if (fitting > count * 1.5) {
        count = fitting;
        bytes = pipelineOf(commandsOf, count);
      }
      return micros;
    };
  }
  const names = CONTENDERS.filter((name) => name in runners);
  const measure = (name: Contender) => (runners[name] as () => Promise<number>)();
  await inTurns(rounds + 1, measure, names);
  return await inTurns(rounds, measure, names);
}

/** Replaces all data by the keys of the sample. */
async function create(server: Deployment, sample: Sample): Promise<void> {
  const { group, size } = sample;
  if (group.create === undefined) return;
  const keys = Array.from({ length: keyCount(sample) }, (_, index) => `{t}key:${index}`);
  const made = [
    ...group.create("{t}model", size, 0),
    ...group.create("{t}other", size, size / 2),
    ...keys.map((key) => ["COPY", "{t}model", key]),
  ];
  await pour(server, [["FLUSHALL", "SYNC"], ...made]);
}

/** Returns what makes the commands of the call with a number, or undefined if the server refuses the call. */
async function tryCall(
  server: Deployment,
  sample: Sample,
): Promise<((index: number) => Argument[][]) | undefined> {
  const { call, size } = sample;
  const keys = keyCount(sample);
  const client = await RespClient.connect({ port: server.port }, { binary: true });
  try {
    const dump = call.includes("$dump") ? await client.must("DUMP", "{t}model") : undefined;
    const many = Array.from({ length: size / 10 }, (_, index) => element(index * 10));
    const fixed: Record<string, Argument[]> = {
      $dump: [dump as Uint8Array],
      $many: many,
      $pairs: many.flatMap((each) => [each, each]),
      $keys: many.map((_, index) => `{t}key:${index}`),
    };
    const commands = call.replace(/^[-!]/, "").split(" ; ");
    const commandsOf = (index: number): Argument[][] => {
      const number = ((Math.floor(index / keys) * 7 + (index % keys)) % (size / 5)) * 2;
      const words: Record<string, string> = {
        $k: `{t}key:${index % keys}`,
        $other: "{t}other",
        $result: "{t}result",
        $new: `{t}new:${index}`,
        $e: element(number),
        $i: String(number),
        $n: String(size),
        $v: "v".repeat(size),
      };
      const fill = (word: string) => word.replace(/\$[a-z]+/, (name) => words[name] as string);
      return commands.map((text) => text.split(" ").flatMap((word) => fixed[word] ?? fill(word)));
    };
    const replies = await client.pipeline(commandsOf(0));
    return replies.some((reply) => reply instanceof ReplyError) ? undefined : commandsOf;
  } finally {
    client.close();
  }
}

function pipelineOf(commandsOf: (index: number) => Argument[][], count: number): Buffer {
  const calls = Array.from({ length: count }, (_, index) => commandsOf(index));
  return Buffer.concat(calls.flat().map(encodeCommand));
}

const LAST_REPLY = "that was the last reply\r\n";

/** Sends the commands, and discards their replies. Returns the server's processor time in microseconds. */
async function pour(
  server: Deployment,
  commands: Buffer | readonly Argument[][],
  frees = false,
): Promise<number> {
  const echo = encodeCommand(["ECHO", LAST_REPLY.trim()]);
  let answered = Promise.withResolvers<void>();
  let rest = echo;
  let tail = "";
  const send = (socket: Bun.Socket): void => {
    if (rest.length > 0) rest = rest.subarray(Math.max(0, socket.write(rest)));
  };
  const socket = await Bun.connect({
    hostname: "127.0.0.1",
    port: server.port,
    socket: {
      open: send,
      drain: send,
      data(_, chunk) {
        tail = (tail + chunk.subarray(-LAST_REPLY.length).toString()).slice(-LAST_REPLY.length);
        if (tail === LAST_REPLY) answered.resolve();
      },
      close: () => answered.reject(new Error(`${server.name} closed the connection`)),
    },
  });
  // The first reply shows that the cost of connecting is behind us.
  await answered.promise;
  answered = Promise.withResolvers<void>();
  rest = Buffer.concat([
    ...(Buffer.isBuffer(commands) ? [commands] : commands.map(encodeCommand)),
    echo,
  ]);
  await server.settle();
  const before = await settledCpuMs(server, frees);
  send(socket);
  await answered.promise;
  const after = await settledCpuMs(server, frees);
  socket.end();
  return (after - before) * 1000;
}

/**
 * Waits until the servers sleep: the kernel adds the time of a running thread only at a tick. Mostly only their first threads
 * count, because a round is too short for the runtime's compilers to finish. But the peers free values on another one.
 */
async function settledCpuMs({ servers }: Deployment, frees: boolean): Promise<number> {
  const isRunning = ({ pid }: { pid: number }) =>
    readFileSync(`/proc/${pid}/stat`, "latin1").includes(") R ");
  do await pace(frees ? FREEING_MS : 1);
  while (servers.some(isRunning));
  return servers.reduce((sum, server) => sum + (frees ? server.cpuMs : server.mainCpuMs), 0);
}
