import { expect, test } from "bun:test";
import { notServed } from "../../../src/http/rest/link.ts";
import { errorIn } from "../../../src/http/rest/raw-reply.ts";
import { whyTurnedAway } from "../../../src/proxy/turning-away.ts";

// Written out, because a primary of an older version sends exactly these.
test.each([
  ["LOADING no primary is available: it has failed. No command has run.", "noPrimary", 503],
  ["ERR cannot open a session: memory is short, or the user is disabled", "cannotOpen", 503],
  ["ERR this node has no connection to the primary", "noTunnel", 503],
  ["ERR the primary cannot serve this client now", "cannotServe", 503],
  ["ERR max number of clients reached", "tooManyClients", 503],
  [
    "NOPERM the primary accepts a login by certificate or token only from a node whose masteruser may run ACL SETUSER",
    "cannotVouch",
    403,
  ],
  ["WRONGPASS invalid username-password pair or user is disabled.", "wrongPassword", 401],
  ["ERR syntax error", undefined, undefined],
  ["LOADING Redis is loading the dataset in memory", undefined, undefined],
  ["NOPERM this user has no permissions to run the 'get' command", undefined, undefined],
])("%s", (text, cause, status) => {
  expect(whyTurnedAway(text)).toBe(cause);
  expect(notServed(errorIn(`-${text}\r\n`))?.status).toBe(status);
  expect(notServed(errorIn(`$${text.length}\r\n${text}\r\n`))).toBeUndefined();
});
