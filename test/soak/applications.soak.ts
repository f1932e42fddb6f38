import { testApplications } from "../servers/applications/run.ts";

testApplications(10_000, 900_000);
