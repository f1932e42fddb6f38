import { expect, test } from "bun:test";
import { ClusterClient } from "../../../src/remote/cluster-client.ts";

/** Returns a function that sends one command while the nodes give these errors, and tells who was asked. Null is a lost connection. */
function scriptedCluster() {
  const steps = [];
  let errors = [];
  const clientOf = async ({ host, port }) => ({
    async send([command]) {
      steps.push(`${host}:${port} ${command}`);
      const text = command === "ASKING" ? undefined : errors.shift();
      if (text === null) throw new Error("lost");
      return text === undefined ? { type: "status", text: "OK" } : { type: "error", text };
    },
  });
  const client = new ClusterClient({ host: "a", port: 1 }, { clientOf, close() {} });
  return async (...given) => {
    errors = given;
    await client.call("INCR", "foo").catch(({ message }) => steps.push(message));
    return steps.splice(0);
  };
}

test("MOVED is remembered, and ASK is not", async () => {
  const call = scriptedCluster();
  expect(await call("MOVED 12182 b:2")).toEqual(["a:1 INCR", "b:2 INCR"]);
  expect(await call("ASK 12182 :3")).toEqual(["b:2 INCR", "b:3 ASKING", "b:3 INCR"]);
  expect(await call()).toEqual(["b:2 INCR"]);
});

test("a failed command is not repeated, and the next one goes to another node", async () => {
  const call = scriptedCluster();
  expect(await call("MOVED 12182 b:2", null)).toEqual(["a:1 INCR", "b:2 INCR", "lost"]);
  expect(await call("CLUSTERDOWN")).toEqual(["a:1 INCR", "CLUSTERDOWN"]);
  expect(await call()).toEqual(["b:2 INCR"]);
});

test("nodes that disagree cannot keep a command for ever", async () => {
  const steps = await scriptedCluster()(...Array(9).fill("MOVED 12182 a:1"));
  expect(steps.slice(5)).toEqual(["Too many Cluster redirections?"]);
});
