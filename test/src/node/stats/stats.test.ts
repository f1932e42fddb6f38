/** What a node counts about itself, as its clients read it. */
import { expect, test } from "bun:test";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

test("calls, errors and durations of engine and host commands are counted until a reset", () => {
  const { say } = linkClient(wholeNode());
  for (const line of ["SET k v", "LPUSH k v", "CLIENT ID", "CLIENT ID", "CLIENT SETNAME"])
    say(line);
  const info = say("INFO everything");
  expect(info).toMatch(/^cmdstat_lpush:calls=1,.*failed_calls=1\r$/m);
  expect(info).toMatch(/^cmdstat_client\|id:calls=2,/m);
  expect(info).toMatch(/^cmdstat_client\|setname:calls=0,.*rejected_calls=1,/m);
  expect(info).toContain("errorstat_WRONGTYPE:count=1\r\n");
  expect(info).toContain("total_error_replies:2\r\n");
  expect(info).toContain("latency_percentiles_usec_set:p50=");
  say("CONFIG RESETSTAT");
  const after = say("INFO everything");
  expect(after).not.toMatch(/errorstat_|cmdstat_(?:lpush|client)|usec_set/);
  expect(after).toContain("total_error_replies:0\r\n");
});

test("the slow log keeps the newest commands, without secrets", () => {
  const { say } = linkClient(wholeNode());
  say("CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 2");
  for (const line of ["SET oldest v", "SET newer v", "CONFIG SET masterauth secret"]) say(line);
  const log = say("SLOWLOG GET");
  expect(log).toMatch(/^\*2\r\n.*masterauth\r\n\$10\r\n\(redacted\).*newer/s);
  expect(log).not.toMatch(/oldest|secret/);
});
