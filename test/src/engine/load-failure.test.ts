import { expect, test } from "bun:test";
import { LoadStatus } from "../../../assembly/abi.ts";
import { loadFailure } from "../../../src/engine/load-failure.ts";

const fault = { type: undefined, key: new Uint8Array(), detail: 3n };
const facts = { version: "010", offset: 9, fault };

test.each([
  [
    LoadStatus.Unsupported,
    "Unknown RDB encoding type (at byte 9); with 'rdb-load-unknown skip' the file is loaded without such data",
    "Unknown RDB encoding type (at byte 9)",
  ],
  [
    LoadStatus.NoDatabase,
    'The RDB file has keys in database 3, "databases" is too low for it (at byte 9)',
    'The RDB file has keys in database 3, "cluster-databases" is too low for it (at byte 9)',
  ],
])("the advice after status %d fits who has read the file", (status, forServer, forRestore) => {
  expect(loadFailure(status, facts).detail).toBe(forServer);
  expect(loadFailure(status, facts, "restore").detail).toBe(forRestore);
});
