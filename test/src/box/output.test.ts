/** What a box and `atoll status` print. */
import { expect, test } from "bun:test";
import { withoutDetach } from "../../../src/box/detach.ts";
import { adviceOf, BoxOutput, isWell } from "../../../src/box/output.ts";
import { boxLines } from "../../../src/cli/status/box.ts";
import type { BoxLine } from "../../../src/keeper/effects.ts";
import type { NodeReport } from "../../../src/keeper/report.ts";
import { boxOptions, boxRecord } from "../../support/site/box-folder.ts";

const node = (id: string, port: number, more: Partial<NodeReport> = {}) =>
  ({ id, port, slots: [], isOk: true, usedBytes: 2 ** 20, site: {}, ...more }) as NodeReport;
const box = (name: string, more: Partial<BoxLine>): BoxLine => ({
  name,
  isOwn: false,
  isWitness: false,
  isLeaving: false,
  nodes: [],
  absent: [],
  ...more,
});
const own = box("a:7000", {
  isOwn: true,
  nodes: [node("x", 7000, { slots: [{ first: 0, last: 16383 }] })],
});
const witness = box("w:7000", { isWitness: true, nodes: [node("w", 7000)] });

test("status lists each box with its nodes", () => {
  const leaving = box("b:7000", {
    isLeaving: true,
    nodes: [node("y", 7001, { primaryId: "x" })],
    absent: [{ port: 7000, reason: "loading" }],
  });
  const silent = box("c:7000", { silence: "refuses the connection" });
  expect(boxLines([own, leaving, silent, witness], "process 5")).toEqual([
    "Box a:7000  this box (process 5)",
    "  7000  primary, 16384 slots [0-16383] | 1 MiB",
    "Box b:7000  is leaving",
    "  7000  is loading its data",
    "  7001  replica of a:7000 (not in sync) | 1 MiB",
    "Box c:7000  refuses the connection",
    "Witness w:7000",
    "  7000  votes",
  ]);
  const down = box("d:7000", { nodes: [node("d", 7000, { isOk: false })] });
  const others = [witness, leaving, silent, down];
  expect(others.map((other) => isWell([own, other]))).toEqual([true, false, false, false]);
});

test("the advice names the ports, and sends the clients of a witness to the others", () => {
  expect(adviceOf(boxOptions("--plain-port", "6379"), boxRecord(), [own, witness])).toEqual([
    "Password         export REDISCLI_AUTH=$(atoll secret --password /site.key)",
    "Connect with     atoll cli -c -p 7000",
    "or any client    a:7000, in cluster mode",
    "Plain port       redis://a:6379, like a single server",
    "Firewall         allow TCP 7000-7009 and 6379-6388 from clients and boxes, 16999-17009 from boxes",
  ]);
  expect(adviceOf(boxOptions("--witness"), boxRecord(), [witness, own])).toContain(
    "Connect with     atoll cli -c -h a -p 7000",
  );
});

test("the advice names a box only once while an empty one waits to replace it", () => {
  const boxes = [own, box("b:7000", {}), box("b:7000", { isApplicant: true })];
  expect(adviceOf(boxOptions(), boxRecord(), boxes)).toContain(
    "or any client    a:7000, b:7000, in cluster mode",
  );
});

test.each([
  [undefined, "forming: 2 of 3 boxes\n"],
  [80, "\r\x1b[Jforming: 2 of 3 boxes\r\x1b[J"],
])("with %p columns, each change is shown once, and so is the advice", (columns, waiting) => {
  let text = "";
  const write = (part: string) => {
    text += part;
  };
  const output = new BoxOutput(boxOptions(), "/d", { write, columns: () => columns });
  const advice = () => ["Advice"];
  for (const _ of [1, 2]) output.show({ state: "forming", text: "2 of 3 boxes" }, [], advice);
  for (const _ of [1, 2]) output.show({ state: "healthy", text: "nothing to do" }, [own], advice);
  expect(text).toStartWith(`${waiting}The cluster is running.\n\nAdvice\n`);
  expect(text.split(/Advice|cluster ok \| 1 primary and 0 replicas \| healthy/)).toHaveLength(3);
});

test("the process in the background gets the same words, but for --detach", () => {
  expect(withoutDetach("up -d --join a --detach -- --requirepass -d".split(" ")).join(" ")).toBe(
    "up --join a -- --requirepass -d",
  );
});

test("status names each box's release and troubles, and why a node is down", () => {
  const ailing = box("b:7000", {
    release: "0.2.0, commit 1a2b3c4d",
    troubles: ["has a full disk"],
    absent: [
      { port: 7000, reason: "down", problem: "cannot be started: port 6379 is in use" },
      { port: 7001, reason: "down", problem: "died", damage: { reason: "zeros", command: "" } },
    ],
  });
  expect(boxLines([ailing], "")).toEqual([
    "Box b:7000  (Atoll 0.2.0, commit 1a2b3c4d), has a full disk",
    "  7000  is down; it cannot be started: port 6379 is in use",
    "  7001  cannot load its files: zeros",
  ]);
});
