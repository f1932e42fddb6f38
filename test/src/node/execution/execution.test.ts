/** A pipeline's way through the engine, the host and back. */
import { expect, test } from "bun:test";
import { linkClient, wholeNode } from "../../../support/bare-node.ts";

test("replies of the engine, of host commands and of quick calls keep their order", () => {
  const { say } = linkClient(wholeNode());
  const commands = [
    "INCR n",
    "CLIENT GETNAME",
    "INCR n",
    "PUBLISH c m",
    "PUBSUB NUMSUB c",
    "INCR n",
  ];
  const replies = ":1\r\n$-1\r\n:2\r\n:0\r\n*2\r\n$1\r\nc\r\n:0\r\n:3\r\n";
  expect(say(commands.join("\r\n"))).toBe(replies);
  expect(say(["DEL n", "MULTI", ...commands, "EXEC"].join("\r\n"))).toBe(
    `:1\r\n+OK\r\n${"+QUEUED\r\n".repeat(6)}*6\r\n${replies}`,
  );
});

test("CLIENT REPLY drops the replies of all three kinds, but not their effects", () => {
  const { say } = linkClient(wholeNode());
  expect(say("CLIENT REPLY OFF\r\nINCR n\r\nCLIENT SETNAME me\r\nPUBLISH c m")).toBe("");
  expect(say("CLIENT REPLY ON\r\nCLIENT REPLY SKIP\r\nINCR n\r\nINCR n\r\nCLIENT GETNAME")).toBe(
    "+OK\r\n:3\r\n$2\r\nme\r\n",
  );
});

test("a released client continues after the transaction that released it", () => {
  const node = wholeNode();
  const [reader, writer] = [linkClient(node), linkClient(node)];
  reader.say("BLPOP k 0\r\nGET later");
  writer.say("MULTI\r\nRPUSH k x\r\nCLIENT ID\r\nSET later v\r\nEXEC");
  expect(reader.say()).toBe("*2\r\n$1\r\nk\r\n$1\r\nx\r\n$1\r\nv\r\n");
});

test("every call is counted, also when only some are timed", () => {
  const { say } = linkClient(wholeNode());
  for (let call = 0; call < 1000; call++) say("GET k\r\nPUBLISH c m");
  const info = say("INFO commandstats");
  expect(info).toContain("cmdstat_get:calls=1000,");
  expect(info).toContain("cmdstat_publish:calls=1000,");
});
