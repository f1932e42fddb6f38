import { expect, test } from "bun:test";
import { dashboardDecodedBytesMax } from "../../../../src/base/limits.ts";
import { CallRefusal } from "../../../../src/http/dashboard/visitor.ts";
import { batchOf, resultText } from "../../../support/dashboard/dashboard.ts";
import { own, Rig } from "./support.ts";

const rig = new Rig();

test("`may` applies the user's rules, keys included, and logs nothing", async () => {
  rig.must("ACL SETUSER ann on >word +@read +config|get +ping +keys ~a*");
  rig.node.commands.rename("keys", "");
  const client = await rig.client().logIn("ann", "word");
  const may = (...lines: string[]) =>
    client.call(
      "may",
      lines.map((line) => line.split(" ")),
    );
  expect(await may("GET a", "config GET", "SCAN", "PING")).toEqual(Array(4).fill(true));
  const refused = [
    "GET b",
    "GET",
    "SET a 1",
    "CONFIG SET",
    "CONFIG NONE",
    "config|get a",
    "NONE",
    "KEYS *",
  ];
  expect(await may(...refused)).toEqual(refused.map(() => false));
  expect(rig.must("ACL LOG")).toBe("*0\r\n");
});

test("if the fleet is not known, only the batches for other nodes fail", async () => {
  const batches = [batchOf("127.0.0.1:7002", "PING"), batchOf(own, "PING")];
  const knows = () => Promise.reject(new CallRefusal(503, "No list."));
  const results = await rig.visitor().visit.run(batches, knows);
  expect(results.map(resultText)).toEqual(["silent: No list.", "+PONG\r\n"]);
});

test("a long reply of another node is passed on, but not decoded", async () => {
  rig.neighbour.must(`SETRANGE long ${dashboardDecodedBytesMax} x`);
  const { visit, run } = rig.visitor();
  expect(await visit.ask("127.0.0.1:7002", [["GET", "long"]])).toMatchObject({ code: "silent" });
  expect(await run("127.0.0.1:7002", "GET long")).toEndWith("x\r\n");
});

test("the own address is the announced one, or one that the node listens on", () => {
  const { visit } = rig.visitor();
  rig.node.configuration.overwrite("bind", ["0.0.0.0", "-2001:db8::1"]);
  expect(visit.ownAddress).toBe("[2001:db8::1]:6379");
  rig.must("CONFIG SET replica-announce-ip a.example replica-announce-port 7000");
  expect(visit.ownAddress).toBe("a.example:7000");
});
