import { expect, test } from "bun:test";
import { dashboardBatchesMax, dashboardElementsMax } from "../../../../src/base/limits.ts";
import { DashboardClient } from "../../../support/dashboard/dashboard.ts";
import { outcomeOf, own, Rig } from "./support.ts";

const rig = new Rig();
const client = rig.client();
const batch = { target: own, commands: [["PING"]] };

test.each<[string, string, unknown, string]>([
  ["no body", "run", new Uint8Array(0), "400 The request body is not"],
  ["a cut body", "run", Uint8Array.of(0x92, 1), "400 The request body is not"],
  ["a deep body", "run", new Uint8Array(100_000).fill(0x91), "400 The request body is not"],
  ["an extension", "run", [new Date(0)], "400 The request body is not"],
  [
    "a long list",
    "run",
    Uint8Array.of(0xdd, 255, 255, 255, 255),
    `413 A call can contain at most ${dashboardElementsMax}`,
  ],
  ["a long map", "run", Uint8Array.of(0xdf, 255, 255, 255, 255), "413"],
  ["many batches", "run", Array(dashboardBatchesMax + 1).fill(batch), "400 The input"],
  [
    "an empty command",
    "run",
    [{ ...batch, commands: [[]] }],
    "400 The input of the call is invalid at 0.commands.0.",
  ],
  ["a number as a word", "may", [["GET", 1]], "400 The input"],
  ["a word that is no bytes", "may", [["GET", "\u20ac"]], "400 The input"],
  ["half a database", "run", [{ ...batch, database: 0.5 }], "400 The input"],
  ["no password", "login", { user: "default" }, "400 The input"],
  ["an unknown call", "constructor", null, "404 The node does not know this dashboard API call"],
  ["undefined fields", "run", [{ ...batch, line: undefined, database: undefined }], "200"],
])("%s", async (_, name, input, outcome) => {
  expect(await outcomeOf(client, name, input)).toStartWith(outcome);
});

test("every byte of a long word arrives", async () => {
  const bytes = Buffer.from(Array.from({ length: 100_000 }, (_, at) => at % 256));
  const commands = [["ECHO", bytes.toString("latin1")]];
  const [result] = await client.call("run", [{ target: own, commands }]);
  expect(result && "replies" in result && bytes.equals(result.replies.subarray(9, -2))).toBe(true);
});

test("a long body is not read from a stranger", async () => {
  rig.must("CONFIG SET requirepass secret");
  const used: boolean[] = [];
  const watched = new DashboardClient(8080, {}, (request) =>
    rig.fetch(request).finally(() => used.push(request.bodyUsed)),
  );
  const login = { user: "default", password: "x".repeat(5000) };
  expect(await outcomeOf(watched, "login", login)).toStartWith("413");
  expect(await outcomeOf(watched, "login", login, { "content-length": "" })).toStartWith("413");
  expect(await outcomeOf(watched, "run", login)).toStartWith("401");
  expect(await outcomeOf(watched, "session", login)).toBe("200");
  expect(used).toEqual([false, false, false, false]);
});
