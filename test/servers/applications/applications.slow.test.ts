import { testApplications } from "./run.ts";

testApplications(200, 90_000);
