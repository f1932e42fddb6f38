/** The patterns of SORT in a cluster. */
import { Setting } from "../../../../assembly/settings.ts";
import {
  err,
  expectSteps,
  testJournaled,
  verbatim,
} from "../../../support/engine/journal-steps.ts";

testJournaled("may name keys of the same slot, and the stored list is journaled", (session) => {
  session.engine.setSetting(Setting.ClusterEnabled, 1);
  session.engine.slots.statesView().fill(1);
  const denied = err(
    "GET option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.",
  );
  expectSteps(session, [
    verbatim("RPUSH t 1 2", 2),
    verbatim("MSET {t}1 9 {t}2 8", "OK"),
    verbatim("HSET {t}h1 f x", 1),
    ["SORT_RO t BY {t}* GET # GET {t}h*->f GET t", ["2", null, null, "1", "x", null]],
    ...["{u}*", "*{t}", "{t*}", "t*", "{}{t}*", "?{t}*", "u"].map(
      (pattern) => [`SORT t GET ${pattern}`, denied] as const,
    ),
    ["SORT t BY {t}* GET # GET {t}h*->f STORE {t}d", 4, "DEL {t}d; RPUSH {t}d 2  1 x"],
    verbatim("SORT t STORE {t}d", 2),
    ["SORT {t}none GET # STORE {t}d", 0, "DEL {t}d"],
  ]);
});
