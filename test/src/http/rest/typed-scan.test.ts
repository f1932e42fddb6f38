import { expect, test } from "bun:test";
import { RestNode } from "./support.ts";

const scan = ["scan", 0, "withtype"];

test("the types are those at the scan's place in a pipeline", async () => {
  const rest = new RestNode();
  const body = [["SADD", "k", 1], scan, ["SET", "k", 1], scan, ["SCAN", 0, "MATCH", "withtype"]];
  const results = [1, ["0", ["k", "set"]], "OK", ["0", ["k", "string"]], ["0", []]];
  expect(await (await rest.fetch("/pipeline", { body })).json()).toEqual(
    results.map((result) => ({ result })),
  );
  expect(await rest.ask("/scan/x/withtype")).toMatch(/^400 .*invalid cursor/);
  expect(await rest.post("/multi-exec", [scan])).toMatch(/^400 .*transaction/);
});

test("a user learns only the types of keys that it may read", async () => {
  const rest = new RestNode();
  rest.must(`MSET b 1 ${Array.from({ length: 1500 }, (_, at) => `a${at} 1`).join(" ")}`);
  rest.must("ACL SETUSER default resetkeys ~a*");
  const { result } = await (await rest.fetch("/scan/0/withtype/count/9999")).json();
  expect(result[1]).toHaveLength(3000);
  rest.must("ACL SETUSER default -type");
  expect(await rest.post("/", scan)).toMatch(/^400 .*NOPERM/);
});
