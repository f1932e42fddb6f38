/** The owner's end of a tunnel, with frames that the test writes. */
import { beforeEach, expect, spyOn, test } from "bun:test";
import { latin1, latin1Part } from "../../../../src/base/bytes/bytes.ts";
import { ownerTunnelTimeoutsMax, tunnelPingsMax } from "../../../../src/base/limits.ts";
import type { Node } from "../../../../src/node/node.ts";
import {
  FrameReader,
  FrameType,
  FrameWriter,
  windowBytes,
} from "../../../../src/proxy/tunnel/frames.ts";
import { OwnerExit } from "../../../../src/proxy/tunnel/owner-exit.ts";
import { TestLink } from "../../../support/plain/plain-front.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

let link: TestLink;
let exit: OwnerExit;
let node: Node;
beforeEach(() => {
  node = wholeNode(() => {});
  link = new TestLink();
  exit = new OwnerExit(node, node.lifecycle.open(link), "other");
});

const session = (user = "default", database = 0) =>
  JSON.stringify(["1.2.3.4:5", user, "", 2, database, false]);

/** Sends frames for one client, and returns those that come back, as the name of the type and the payload. */
function exchange(...frames: [FrameType, string][]) {
  const writer = new FrameWriter();
  for (const [type, text] of frames) writer.addPayload(type, 1, latin1(text), 0, text.length);
  exit.serveNow(writer.bytes.subarray(0, writer.length));
  const reader = new FrameReader();
  reader.push(latin1(link.say()));
  const answers: string[] = [];
  while (reader.next()) {
    const length = reader.type === FrameType.End ? 0 : Math.min(reader.value, 40);
    const payload = latin1Part(reader.bytes, reader.offset, reader.offset + length);
    answers.push(`${FrameType[reader.type]} ${payload}`.trim());
  }
  return answers;
}

test("commands may follow the frame that opens their channel", () => {
  const answers = exchange([FrameType.Open, session()], [FrameType.Data, "CLIENT ID\r\n"]);
  expect(answers).toEqual(["Admitted 2", "Data :2"]);
});

test.each([
  [session("nobody"), "Refused WRONGPASS invalid username-password pair"],
  [session("default", 99), "Refused ERR DB index is out of range"],
])("no command runs after the refused login %s", (refused, answer) => {
  const answers = exchange([FrameType.Open, refused], [FrameType.Data, "PING\r\n"]);
  expect(answers.slice(1)).toEqual([answer, "End"]);
});

test("a refused login ends a channel that still has replies", () => {
  const command = `SETRANGE a ${2 * windowBytes} v\r\nGET a\r\n`;
  exchange([FrameType.Open, session()], [FrameType.Data, command]);
  expect(exchange([FrameType.Login, session("nobody")]).at(-1)).toBe("End");
  expect(link.isClosed).toBe(false);
});

test.each([
  [FrameType.Login, session()],
  [FrameType.Login, "[]"],
  [FrameType.Open, session()],
  [FrameType.Limit, "many"],
  [FrameType.Admitted, "1"],
])("the frame %i %s for a blocked client ends the tunnel", (type, payload) => {
  exchange([FrameType.Open, session()], [FrameType.Data, "BLPOP a 0\r\n"]);
  exchange([type, payload]);
  expect(link.isClosed).toBe(true);
});

test("the blocked commands of a silent node are refused long before its tunnel ends", () => {
  const timers: (() => void)[] = [];
  spyOn(node.system, "after").mockImplementation((_ms, action) => void timers.push(action));
  const miss = (pings: number) => {
    for (let ping = 0; ping < pings; ping++) timers.shift()?.();
  };
  exit.greet();
  link.say();
  exchange([FrameType.Open, session()], [FrameType.Data, "BLPOP a 0\r\n"]);
  const local = linkClient(node);
  local.say("BLPOP a 0");
  miss(tunnelPingsMax / 2);
  expect(node.clients.blocked.size).toBe(2);
  miss(1);
  expect([...node.clients.blocked].map(({ client }) => client)).toEqual([local.client]);
  miss(tunnelPingsMax * ownerTunnelTimeoutsMax - tunnelPingsMax / 2 - 1);
  expect(link.isClosed).toBe(false);
  miss(1);
  expect(link.isClosed).toBe(true);
});
