import { expect, test } from "bun:test";
import {
  amountText,
  LogReader,
  sorted,
  thresholdText,
  withoutOwn,
} from "../../../../../src/dashboard/page/commands/logs.ts";
import { pretendedInquiry, pretendedNode } from "../../../../support/dashboard/pretended-nodes.ts";

const entry = (id, seconds, amount) => [id, seconds, amount, ["GET", "k"], "c:1", "app"];

test("the logs of all nodes form one list, in three orders", async () => {
  const logs = {
    "1 slow": [entry(1, 50, 7), entry(0, 50, 900)],
    "1 large-request": [entry(0, 10, 5000)],
    "1 large-reply": [entry(0, 60, 3000)],
    "2 slow": [entry(0, 55, 80)],
  };
  const { inquiry } = pretendedInquiry((port, [, , count, kind = "slow"]) =>
    logs[`${port} ${kind}`].slice(0, Number(count)),
  );
  const nodes = [pretendedNode(1), pretendedNode(2, "Redis 7.0.15")];
  const { entries, ...rest } = await new LogReader(inquiry).read(nodes);
  expect(rest).toEqual({ gaps: [], onlySlow: [nodes[1]], cutAt: undefined });
  const amounts = (order) => sorted(entries, order).map(({ amount }) => amount);
  expect(amounts("time")).toEqual([3000, 80, 7, 900, 5000]);
  expect(amounts("duration")).toEqual([900, 80, 7, 3000, 5000]);
  expect(amounts("size")).toEqual([5000, 3000, 80, 7, 900]);
  expect(entries[0]).toMatchObject({
    node: "h:1",
    kind: "slow",
    atMs: 50_000,
    words: ["GET", "k"],
    client: "c:1",
    clientName: "app",
  });
});

test("a log is read again only after a change, a restart or a reset", async () => {
  let log = [entry(1, 5, 1), entry(0, 4, 1)];
  const { inquiry, sent } = pretendedInquiry((_, [, , count]) => log.slice(0, Number(count)));
  const reader = new LogReader(inquiry);
  const read = async () => {
    const { entries } = await reader.read([pretendedNode(1, "Redis 7.0.15")]);
    return [entries.length, sent.splice(0).length];
  };
  expect([await read(), await read()]).toEqual([
    [2, 2],
    [2, 1],
  ]);
  log = [entry(1, 9, 1)];
  expect(await read()).toEqual([1, 2]);
  log = [];
  expect(await read()).toEqual([0, 1]);
});

test("with 100 nodes each log gives ten entries, and a silent node is named once", async () => {
  const { inquiry } = pretendedInquiry((port, [, , count]) =>
    port === 0
      ? { code: "silent", text: "" }
      : Array.from({ length: Number(count) }, (_, at) => entry(at, 1, 1)),
  );
  const nodes = Array.from({ length: 100 }, (_, port) => pretendedNode(port));
  const { entries, cutAt, gaps } = await new LogReader(inquiry).read(nodes);
  expect([entries.length, cutAt, gaps.map(([{ label }]) => label)]).toEqual([99 * 30, 10, ["0"]]);
});

test("a user who may only run COMMANDLOG sees slow commands, too", async () => {
  const { inquiry, sent } = pretendedInquiry(() => [], ["SLOWLOG GET"]);
  expect((await new LogReader(inquiry).read([pretendedNode(1)])).gaps).toEqual([]);
  expect(sent).toContain("1 COMMANDLOG GET 1 slow");
});

test("durations, sizes and thresholds as text", () => {
  expect([0, 999, 10_040, 999_499, 999_500, 75e6].map((each) => amountText("slow", each))).toEqual([
    "0 µs",
    "999 µs",
    "10 ms",
    "999 ms",
    "1 s",
    "1 min",
  ]);
  expect(amountText("large-reply", 2 ** 20)).toBe("1 MiB");
  const text = (...values) =>
    thresholdText(
      new Map(values.map((value, at) => [at, new Map([["slowlog-log-slower-than", value]])])),
      "slow",
    );
  expect([text(), text("10000", "10000"), text("500", "-1")]).toEqual([
    undefined,
    "from 10 ms",
    "off or from 500 µs, depending on the node",
  ]);
});

test("the dashboard's own commands can be left out", async () => {
  const { inquiry } = pretendedInquiry(() => [
    entry(1, 5, 1).with(5, "atoll-dashboard"),
    entry(0, 4, 1),
  ]);
  const { entries } = await new LogReader(inquiry).read([pretendedNode(1, "Redis 7.0.15")]);
  expect(withoutOwn(entries).map(({ serial }) => serial)).toEqual([0]);
});
