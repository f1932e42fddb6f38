import { expect, test } from "bun:test";
import { loadConfiguration } from "../../../../src/config/load.ts";
import { reasonForDistrust } from "../../../../src/http/dashboard/trust.ts";
import { newConfiguration } from "../../config/fake-environment.ts";
import { Rig } from "./support.ts";

const replica = "127.0.0.1:7002";

function newRig(...lines: string[]) {
  const rig = new Rig();
  for (const node of [rig, rig.neighbour]) node.must("ACL SETUSER ann on >word +@all");
  for (const line of lines) rig.must(line);
  return rig;
}

test.each(["+psync", "+sync"])(
  "if a user has %s, a replica gets the password only after approval",
  async (rule) => {
    const rig = newRig(`ACL SETUSER app on >app +replconf ${rule}`);
    const { visit, run } = rig.visitor("ann", "word");
    expect(await visit.ask(replica, [["PING"]])).toMatchObject({ needsApproval: true });
    expect(await run(replica, "PING")).toStartWith("denied: Other users may run PSYNC");
    expect(rig.neighbour.dialCount).toBe(0);
    visit.approve([replica]);
    expect(await run(replica, "PING")).toBe("+PONG\r\n");
    expect(await rig.visitor("ann", "word").run(replica, "PING")).toStartWith("denied");
  },
);

test.each([
  [["ACL SETUSER app on >app +@all -@dangerous"]],
  [["ACL SETUSER app off >app +psync"]],
  [["ACL SETUSER copy on >copy +psync", "CONFIG SET masteruser copy"]],
])("after %j, no approval is needed", async (lines) => {
  expect(
    await newRig(...lines)
      .visitor("ann", "word")
      .run(replica, "PING"),
  ).toBe("+PONG\r\n");
});

test.each([
  ["", false],
  ["cluster-bus-secret-file key\ncluster-bus-accept-open yes", false],
  ["cluster-bus-secret-file key", true],
  ["tls-cluster yes", true],
  ["bind 127.0.0.1 -::1", true],
])("the members of a bus with %j are trusted: %p", (lines, isTrusted) => {
  const configuration = newConfiguration();
  expect(
    loadConfiguration(configuration, { options: `cluster-enabled yes\n${lines}` }),
  ).toBeUndefined();
  const session = { user: "ann", password: "word" };
  expect(reasonForDistrust({ node: { configuration } }, session, replica) === undefined).toBe(
    isTrusted,
  );
});
