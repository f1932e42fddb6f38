/** Every JSON call of the JavaScript clients, with its arguments and its result. Each starts from `device`. */
import { expect } from "bun:test";
import { expectAllTried } from "./offered.ts";

const key = "{device}1";
const second = "{device}2";
const device = { name: "Zoë", on: true, level: 4, log: [5, 6, 7] };

/** `changes` are the members of the document that differ afterwards. */
type Call = readonly [name: string, args: unknown[], result: unknown, changes?: object];

/** The clients differ in how they take an optional path, and a list. */
function common(optional: (path: string) => unknown, list: (items: object[]) => unknown[]): Call[] {
  const both = [
    { key, path: "$.level", value: 0 },
    { key: second, path: "$", value: { level: 1 } },
  ];
  return [
    ["arrAppend", [key, "$.log", 8, 9], [5], { log: [5, 6, 7, 8, 9] }],
    ["arrIndex", [key, "$.log", 6], [1]],
    ["arrInsert", [key, "$.log", 1, 0], [4], { log: [5, 0, 6, 7] }],
    ["arrLen", [key, optional("$.*")], [null, null, null, 3]],
    ["arrPop", [key, optional("$.log")], [7], { log: [5, 6] }],
    ["arrTrim", [key, "$.log", 1, 1], [1], { log: [6] }],
    ["clear", [key, optional("$.log")], 1, { log: [] }],
    ["del", [key, optional("$.log[?(@>5)]")], 2, { log: [5] }],
    ["forget", [key, optional("$.on")], 1, { on: undefined }],
    ["get", [key, optional("$.name")], ["Zoë"]],
    ["get", ["missing"], null],
    ["merge", [key, "$", { on: null, room: 2 }], "OK", { on: undefined, room: 2 }],
    ["mSet", list(both), "OK", { level: 0 }],
    ["mGet", [[key, "{device}0", second], "$.level"], [[4], null, [1]]],
    ["numIncrBy", [key, "$.level", 0.5], [4.5], { level: 4.5 }],
    ["numMultBy", [key, "$.level", 3], [12], { level: 12 }],
    ["objKeys", [key, optional("$")], [Object.keys(device)]],
    ["objLen", [key], 4],
    ["set", [key, "$.room", { floor: 1 }], "OK", { room: { floor: 1 } }],
    ["strLen", [key, optional("$.name")], [4]],
    ["toggle", [key, "$.on"], [0], { on: false }],
    ["type", [key, optional("$.level")], ["integer"]],
  ];
}

export const nodeRedisCalls: readonly Call[] = [
  ...common(
    (path) => ({ path }),
    (items) => [items],
  ),
  ["arrIndex", [key, "$.log", 5, { range: { start: 1, stop: 3 } }], [-1]],
  ["arrPop", [key, { path: ".log", index: 0 }], 5, { log: [6, 7] }],
  ["debugMemory", [key, { path: "$.on" }], [1]],
  ["get", [key, { path: ["$.on", "$.level"] }], { "$.on": [true], "$.level": [4] }],
  ["set", [key, "$.on", 1, { condition: "NX" }], null],
  ["strAppend", [key, "!", { path: "$.name" }], [5], { name: "Zoë!" }],
];

export const upstashCalls: readonly Call[] = [
  ...common(
    (path) => path,
    (items) => items,
  ).map(([name, ...rest]): Call => [name.toLowerCase(), ...rest]),
  ["get", [key, { indent: " ", newline: "\n", space: " " }, "$"], [device]],
  ["resp", [key, "$.log"], [["[", 5, 6, 7]]],
  ["set", [key, "$.room", 1, { xx: true }], null],
  ["strappend", [key, "$.name", '"!"'], [5], { name: "Zoë!" }],
];

export async function expectJsonCalls(json, calls: readonly Call[]): Promise<void> {
  expectAllTried(
    json,
    calls.map(([name]) => name),
  );
  for (const [name, args, result, changes] of calls) {
    await json.set(key, "$", device);
    expect(await json[name](...args), name).toEqual(result);
    expect(await json.get(key), name).toEqual({ ...device, ...changes });
  }
}
