import { expect, test } from "bun:test";
import { Exposition } from "../../../../src/http/metrics/exposition.ts";
import { addInfoMetrics } from "../../../../src/http/metrics/info-metrics.ts";

function siteSamples(...lines) {
  const output = new Exposition();
  addInfoMetrics(output, ["cluster_keeper_state:idle", ...lines]);
  return output.text().match(/^\w+_site_.*/gm);
}

test.each([
  ["healthy", 1, 0, 0],
  ["at-risk", 0, 1, 0],
  ["down", 0, 0, 1],
])(
  "a site that is %s has a series for each level, and no other",
  (level, healthy, atRisk, down) => {
    // A reason that is a number would pass for the value of a metric.
    const others = ["cluster_site_reason:4711", "cluster_site_boxes_vote:1"];
    expect(siteSamples(`cluster_site_health:${level}`, ...others)).toEqual([
      `atoll_site_health{level="healthy"} ${healthy}`,
      `atoll_site_health{level="at-risk"} ${atRisk}`,
      `atoll_site_health{level="down"} ${down}`,
    ]);
  },
);

test("a node without a verdict has no such series", () => {
  expect(siteSamples()).toBeNull();
});
