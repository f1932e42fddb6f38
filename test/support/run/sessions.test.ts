import { expect, test } from "bun:test";
import { TestCluster } from "../cluster/cluster.ts";
import { until } from "../servers/server.ts";
import { TestSite } from "../site/site.ts";
import { statusOf } from "../site/site-box.ts";
import { unless } from "./needs.ts";
import { canDetach } from "./sessions.ts";

const testDetached = unless(canDetach ? undefined : "no setpriv of util-linux", test);

testDetached("a box has a session of its own, so busy nodes cannot starve it", async () => {
  await using site = await TestSite.create();
  const box = site.box(0);
  box.start();
  await until(() => box.output.includes("A new box starts"), 30_000);
  const [, , , session] = statusOf(box.pid);
  expect(Number(session)).toBe(box.pid);
});

testDetached("so has a node of a cluster", async () => {
  const cluster = await TestCluster.start({ kinds: ["atoll"] });
  try {
    const { pid } = cluster.member(0);
    expect(Number(statusOf(pid)[3])).toBe(pid);
  } finally {
    await cluster.stop();
  }
});
