import { expect } from "bun:test";
import { testEngines } from "../../../support/engine/transcript.ts";
import { run } from "./support.ts";

testEngines("a search combines all its filters", (session) => {
  run(session, "TS.CREATE both LABELS a b c d", "TS.CREATE x LABELS a b", "TS.CREATE y LABELS c d");
  const keysOf = (rest) =>
    session.call("TS.MGET", "FILTER", ...rest.split(" ")).map(([key]) => key);
  expect(keysOf("a=b FILTER a=b")).toEqual(["both", "x"]);
  for (const rest of [
    "a=b FILTER c=d",
    "a!= FILTER c=d",
    "a=b WITHLABELS c=d",
    "a=b LATEST SELECTED_LABELS e=f FILTER c=(d)",
  ])
    expect(keysOf(rest), rest).toEqual(["both"]);
});
