import { expect, mock, test } from "bun:test";
import { codesOf, HealthWatch } from "../../../src/uplink-daemon/health-watch.ts";

const healthy = { verdict: "healthy", causes: [], release: "0.4.0" };
const unchecked = { verdict: "at-risk", causes: ["unchecked"] };

test("the site is checked once a minute, and a check that hangs or fails takes the verdict away", async () => {
  const check = mock(async () => healthy);
  const watch = new HealthWatch(check, 600_000);
  const first = watch.refresh(0);
  expect(watch.isPending(0)).toBe(true);
  await first;
  await watch.refresh(59_000);
  expect(check).toHaveBeenCalledTimes(1);

  const hanging = Promise.withResolvers();
  check.mockImplementation(() => hanging.promise);
  const second = watch.refresh(60_000);
  expect(watch.at(120_000)).toEqual(healthy);
  expect(watch.at(121_000)).toMatchObject(unchecked);
  expect(watch.isPending(121_000)).toBe(false);
  hanging.reject(new Error("the secret file is gone"));
  await second;
  expect(watch.at(122_000)).toMatchObject(unchecked);
});

test("warnings are sent, and remarks are not", () => {
  const findings = [
    { severity: "warning", code: "hidden-samples" },
    { severity: "remark", code: "unsaved" },
  ];
  expect(codesOf(findings)).toEqual(["hidden-samples"]);
});
