/** Commands of the engine that need no key. The expected replies are those of redis-server 7.0.15. */
import { expect, test } from "bun:test";
import { ClientFlag } from "../../../assembly/abi.ts";
import { Session, startEngines } from "../../support/engine/harness.ts";

for (const instance of await startEngines()) {
  test(`PING replies in the form of a message to a subscriber (${instance.name})`, () => {
    const session = new Session(instance);
    expect([session.call("PING"), session.call("PING", "x")]).toEqual(["PONG", "x"]);
    session.setFlag(ClientFlag.Subscribed, true);
    expect(session.call("PING")).toEqual(["pong", ""]);
    expect(session.call("PING", "x")).toEqual(["pong", "x"]);
  });

  test(`ASKING, READONLY and READWRITE need a cluster (${instance.name})`, () => {
    const session = new Session(instance);
    const refusal = { error: "ERR This instance has cluster support disabled" };
    for (const name of ["ASKING", "READONLY", "READWRITE"])
      expect(session.call(name)).toEqual(refusal);
  });
}
