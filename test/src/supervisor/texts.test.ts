import { expect, test } from "bun:test";
import { programName } from "../../../src/supervisor/texts.ts";

test("suggested commands start with the program as the user must type it", () => {
  expect(programName("atoll", "/srv/ann")).toBe("atoll");
  expect(programName("./atoll", "/srv/ann")).toBe("./atoll");
  expect(programName("/src/atoll/build/out/atoll", "/src/atoll")).toBe("build/out/atoll");
  expect(programName("../bin/atoll", "/srv/ann/data")).toBe("/srv/ann/bin/atoll");
  expect(programName("/usr/lib/bun", "/srv/ann")).toBe("atoll");
});
