import { expect, test } from "bun:test";
import { ClockWatch } from "../../../src/uplink-daemon/clock-watch.ts";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";

const hourMs = 3_600_000;

/** Reads the clock of a server that is at 1970, as a user with these rights. */
async function watchWith(rights: string) {
  const node = wholeNode();
  node.clock.nowMs = () => 5000;
  const { say } = linkClient(node);
  say(`ACL SETUSER default -@all +acl ${rights}`);
  const call = async (words) => {
    const reply = say(words.map((word) => JSON.stringify(word)).join(" "));
    return { type: reply[0] === ":" ? "integer" : "other", text: reply.slice(1, -2) };
  };
  const watch = new ClockWatch(10_000);
  await watch.refresh([{ connection: { call } }], performance.now());
  expect(say("ACL LOG")).toBe("*0\r\n");
  return watch;
}

test("the server's clock is compared with the centre's, although the user may not run TIME", async () => {
  const watch = await watchWith("+eval +uplink");
  watch.noteCentre(Date.now(), performance.now());
  expect(watch.warnings).toMatchObject([
    { code: "clocks-differ", values: { difference: expect.stringMatching(/behind$/) } },
  ]);
});

test("the uplink's clock stands in for one that it may not read, and a slow reply is no difference", async () => {
  const watch = await watchWith("+eval");
  watch.noteCentre(Date.now() - hourMs, performance.now());
  expect(watch.warnings[0].values.difference).toEndWith("ahead of");
  watch.noteCentre(Date.now() - hourMs, performance.now() - hourMs);
  expect(watch.warnings).toEqual([]);
});
