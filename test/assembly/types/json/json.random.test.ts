import { testEngines } from "../../../support/engine/transcript.ts";
import { effort, orSoak } from "../../../support/run/effort.ts";
import { testSeed } from "../../../support/run/seed.ts";
import { runFuzz } from "./fuzz.ts";
import { runModel } from "./model.ts";

testEngines("random paths and changes give the results of the model", (session) =>
  runModel(session, testSeed, effort(80, orSoak(120, 300))),
);

testEngines("damaged texts, paths and payloads neither trap nor leak", (session) =>
  runFuzz(session, testSeed, effort(500, orSoak(800, 2000))),
);
