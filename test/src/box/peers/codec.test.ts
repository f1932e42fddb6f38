import { expect, test } from "bun:test";
import { decode, encode } from "@msgpack/msgpack";
import { ReportCodec } from "../../../../src/box/peers/codec.ts";
import { boxesMax } from "../../../../src/keeper/limits.ts";
import { fullReport } from "./reports.ts";

const at = (wallMs, changes = {}) =>
  fullReport({ clock: { wallMs, siteMs: wallMs + 0.25 }, ...changes });
const pack = (report) => encode(report, { ignoreUndefined: true });
const clockLast = ({ clock, ...rest }) => pack({ ...rest, clock });

const reports = [
  at(1.5),
  at(1_800_000_000_000),
  at(2.5, { freeBytes: 5 }),
  at(2.5, { clock: { wallMs: 3.5 } }),
  at(2.5, { clock: undefined }),
  at(4.5, { freeBytes: 5 }),
];

test("each report is plain MessagePack, as the previous release reads and writes it", () => {
  const codec = new ReportCodec();
  for (const report of reports) {
    expect(decode(codec.encode(report))).toEqual(report);
    expect(codec.decode(pack(report))).toEqual(report);
    expect(codec.decode(clockLast(report))).toEqual(report);
  }
});

test("a report with nothing new but its clock is neither encoded nor checked again", () => {
  const sender = new ReportCodec();
  const receiver = new ReportCodec();
  const bytes = sender.encode(at(1.5));
  const first = receiver.decode(bytes);
  receiver.decode(clockLast(at(1.5, { id: "other" })));
  expect(sender.encode(at(7))).toBe(bytes);
  const second = receiver.decode(bytes);
  expect([first, second]).toEqual([at(1.5), at(7)]);
  expect(second.nodes).toBe(first.nodes);
});

test("a known report is refused with a bad clock, and without its end", () => {
  const codec = new ReportCodec();
  const bytes = clockLast(at(1.5));
  expect(codec.decode(bytes)).toBeDefined();
  for (const bad of [Number.NaN, Infinity])
    expect(codec.decode(clockLast(at(bad)))).toBeUndefined();
  for (let length = 0; length < bytes.length; length++)
    expect(codec.decode(bytes.subarray(0, length))).toBeUndefined();
});

test("only the reports of as many boxes as a site has are kept", () => {
  const codec = new ReportCodec();
  const read = (id) => codec.decode(clockLast(at(1.5, { id: `${id}` }))).nodes;
  const nodes = Array.from({ length: boxesMax + 1 }, (_, id) => read(id));
  expect(read(1)).toBe(nodes[1]);
  expect(read(0)).not.toBe(nodes[0]);
});

test("a box that changes its report often does not push out the reports of others", () => {
  const codec = new ReportCodec();
  const read = (changes) => codec.decode(clockLast(at(1.5, changes))).nodes;
  const nodes = read({ id: "calm" });
  for (let freeBytes = 0; freeBytes <= boxesMax; freeBytes++) read({ id: "busy", freeBytes });
  expect(read({ id: "calm" })).toBe(nodes);
});

test("a report is kept as a copy, because the link uses its buffer again", () => {
  const codec = new ReportCodec();
  const buffer = clockLast(at(1.5, { freeBytes: 1 }));
  codec.decode(buffer);
  buffer.set(clockLast(at(1.5, { freeBytes: 2 })));
  expect(codec.decode(buffer).freeBytes).toBe(2);
});

test("a report with its clock elsewhere, or none, is checked only once", () => {
  const codec = new ReportCodec();
  const { clock, ...rest } = at(1.5);
  for (const report of [rest, { clock, ...rest }])
    expect(codec.decode(pack(report))).toBe(codec.decode(pack(report)));
});

test("a known report is refused with a bad time in only one of its clocks", () => {
  const codec = new ReportCodec();
  codec.decode(clockLast(at(1.5)));
  for (const bad of [{ wallMs: Infinity }, { siteMs: Number.NaN }]) {
    const clock = { wallMs: 1.5, siteMs: 1.5, ...bad };
    expect(codec.decode(clockLast(at(1.5, { clock })))).toBeUndefined();
  }
});

test("a time whose bytes include a line feed is still recognized as the clock", () => {
  const codec = new ReportCodec();
  const { nodes } = codec.decode(clockLast(at(1.5)));
  const wallMs = Buffer.from("3ff80a0a0a0a0a0a", "hex").readDoubleBE();
  const report = codec.decode(clockLast(at(wallMs)));
  expect(report.clock.wallMs).toBe(wallMs);
  expect(report.nodes).toBe(nodes);
});

test("other bytes in the place of the clock are not taken for one", () => {
  const codec = new ReportCodec();
  const { clock, ...rest } = at(1.5);
  codec.decode(pack({ ...rest, clock }));
  expect(codec.decode(pack({ ...rest, later: clock }))).toEqual(rest);
});
