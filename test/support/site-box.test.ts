import { expect, test } from "bun:test";
import { unless } from "./needs.ts";
import { until } from "./server.ts";
import { TestSite } from "./site.ts";
import { canDetach, statusOf } from "./site-box.ts";

const testDetached = unless(canDetach ? undefined : "no setpriv of util-linux", test);

testDetached("a box has a session of its own, so busy nodes cannot starve it", async () => {
  await using site = await TestSite.create();
  const box = site.box(0);
  box.start();
  await until(() => box.output.includes("A new box starts"), 30_000);
  const [, , , session] = statusOf(box.pid);
  expect(Number(session)).toBe(box.pid);
});
