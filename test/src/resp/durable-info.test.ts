import { expect, test } from "bun:test";
import { readDurableFacts } from "../../../src/resp/durable-info.ts";

test("the fields of the durable mode are read, and a node without it has none", () => {
  const fields = ["state:refusing", "members:a b c", "current:", "trouble:ask h%3A1", "waits:4"];
  const info = `# Cluster\r\n${fields.map((field) => `cluster_durable_${field}\r\n`).join("")}`;
  expect(readDurableFacts(info)).toMatchObject({
    state: "refusing",
    memberIds: ["a", "b", "c"],
    currentIds: [],
    trouble: "ask h:1",
    waits: 4,
  });
  expect(readDurableFacts("# Cluster\r\ncluster_enabled:1\r\n")).toBeUndefined();
});
