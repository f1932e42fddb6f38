/** Turns the samples of commands and of Lua into the shapes that the sweep measures: their data and their commands. */
import type { Argument } from "../../support/clients/resp-client.ts";
import { LUA_SAMPLES } from "./lua-samples.ts";
import { callsOf, element, SAMPLES, type SampleGroup } from "./samples.ts";

export const SIZES = [100, 1000] as const;
/** Calls in one round, unless it has no time for them. They touch a fifth of each value's elements. */
const CALLS = 4000;
export const MODEL_KEY = "{t}model";

/** A shape at one size. */
export interface Load {
  /** The commands that create the data, and those that remove what FLUSHALL leaves. */
  readonly setUp: readonly Argument[][];
  readonly tearDown: readonly Argument[][];
  readonly callsMax: number;
  /** Returns the commands of the call with this number. `dump` is the reply to DUMP for `MODEL_KEY`. */
  commandsOf(index: number, dump: Argument): Argument[][];
}

export interface Shape {
  readonly title: string;
  /** Data commands and Lua's functions have a stricter goal than the commands about the server. */
  readonly kind: "data" | "lua" | "server";
  /** One size only, if the shape has no input that could grow. */
  readonly sizes: readonly number[];
  /** The data must be created anew for each round. */
  readonly changesData: boolean;
  /** Redis does part of the work on another thread. */
  readonly freesValues: boolean;
  readonly needsDump: boolean;
  loadOf(size: number): Load;
}

export function allShapes(): Shape[] {
  const commands = Object.entries(SAMPLES).flatMap(([name, group]) =>
    callsOf(group).map((call) => commandShape(name, group, call)),
  );
  return [...commands, ...[...LUA_SAMPLES].map(([name, script]) => luaShape(name, script))];
}

function commandShape(name: string, group: SampleGroup, marked: string): Shape {
  const call = marked.replace(/^[-!]/, "");
  const isOnce = marked.startsWith("!");
  const hasInput = group.create !== undefined || group.arrange !== undefined || call.includes("$");
  return {
    title: `${name}: ${call}`.slice(0, 64),
    kind: group.create === undefined || name === "cluster" ? "server" : "data",
    sizes: hasInput ? SIZES : [SIZES[0]],
    changesData: call !== marked,
    freesValues: /^(DEL|UNLINK) /.test(call),
    needsDump: call.includes("$dump"),
    loadOf(size) {
      const keys = keyCount(group, isOnce, size);
      return {
        setUp: [...creation(group, size, keys), ...(group.arrange?.(size) ?? [])],
        tearDown: group.tidy?.(size) ?? [],
        callsMax: isOnce ? keys : CALLS,
        commandsOf: commandMaker(call, size, keys),
      };
    },
  };
}

function keyCount(group: SampleGroup, isOnce: boolean, size: number): number {
  if (group.isString) return isOnce ? CALLS : 200;
  return ((isOnce ? 25 : 5) * CALLS) / size;
}

function creation({ create }: SampleGroup, size: number, keys: number): Argument[][] {
  if (create === undefined) return [];
  return [
    ["FLUSHALL", "SYNC"],
    ...create(MODEL_KEY, size, 0),
    ...create("{t}other", size, size / 2),
    ...Array.from({ length: keys }, (_, index) => ["COPY", MODEL_KEY, `{t}key:${index}`]),
  ];
}

/** Returns the function that fills in the placeholders, which `samples.ts` explains. */
function commandMaker(call: string, size: number, keys: number): Load["commandsOf"] {
  const many = Array.from({ length: size / 10 }, (_, index) => element(index * 10));
  const lists: Record<string, Argument[]> = {
    $many: many,
    $pairs: many.flatMap((each) => [each, each]),
    $keys: many.map((_, index) => `{t}key:${index}`),
    $v: ["v".repeat(size)],
    $large: ["v".repeat(size * 80)],
  };
  const commands = call.split(" ; ").map((text) => text.split(" "));
  return (index, dump) => {
    const number = ((Math.floor(index / keys) * 7 + (index % keys)) % (size / 5)) * 2;
    const words: Record<string, string> = {
      $k: `{t}key:${index % keys}`,
      $other: "{t}other",
      $result: "{t}result",
      $new: `{t}new:${index}`,
      $e: element(number),
      $i: String(number),
      $n: String(size),
    };
    const fill = (word: string): Argument[] => {
      if (word === "$dump") return [dump];
      return lists[word] ?? [word.replace(/\$[a-z]+/, (name) => words[name] as string)];
    };
    return commands.map((command) => command.flatMap(fill));
  };
}

function luaShape(name: string, script: string): Shape {
  const sha1 = new Bun.CryptoHasher("sha1").update(script).digest("hex");
  return {
    title: `lua: ${name}`,
    kind: "lua",
    sizes: SIZES,
    changesData: false,
    freesValues: false,
    needsDump: false,
    loadOf: (size) => ({
      setUp: [["SCRIPT", "LOAD", script]],
      tearDown: [],
      callsMax: CALLS,
      commandsOf: () => [["EVALSHA", sha1, "1", "{t}script", String(size)]],
    }),
  };
}
