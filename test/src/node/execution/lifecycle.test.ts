import { expect, test } from "bun:test";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

test("all parts have forgotten a dropped client before its owner, and then the observers, learn of it once", () => {
  const node = wholeNode();
  const { clients, publisher, tracking, monitors } = node;
  const { client, say } = linkClient(node);
  say("HELLO 3\r\nCLIENT TRACKING ON\r\nSUBSCRIBE news\r\nBLPOP list 0");
  monitors.add(client);
  const known = (): number[] => [
    clients.size,
    clients.blocked.size,
    publisher.channels.size,
    tracking.clientCount,
    Number(monitors.isActive),
  ];
  expect(known()).toEqual([1, 1, 1, 1, 1]);
  const seen: string[] = [];
  node.lifecycle.closed.add(() => seen.push("observer"));
  client.onClosed = () => seen.push(`owner ${known()}`);
  clients.drop(client);
  node.lifecycle.close(client);
  expect(seen).toEqual(["owner 0,0,0,0,0", "observer"]);
});
