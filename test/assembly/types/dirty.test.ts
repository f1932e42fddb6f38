import { expect } from "bun:test";
import { Stat } from "../../../assembly/abi.ts";
import { testEngines } from "../../support/engine/transcript.ts";

testEngines(
  "changes are counted by element, and commands without effect count nothing",
  (session) => {
    const totals = [
      "SET k v",
      "SETNX k w",
      "SADD s a b c",
      "SADD s a",
      "GET k",
      "DEL k s missing",
    ].map((command) => {
      session.call(...command.split(" "));
      return session.engine.counters.stat(Stat.Dirty);
    });
    expect(totals).toEqual([1, 1, 4, 4, 4, 6]);
  },
);
