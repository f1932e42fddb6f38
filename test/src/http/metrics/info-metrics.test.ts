import { expect, test } from "bun:test";
import { cause } from "../../../../src/health/cause.ts";
import { encodeCauses } from "../../../../src/health/wire.ts";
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

test("the durable mode has counts in place of IDs, and seconds", () => {
  const output = new Exposition();
  const fields =
    "state:waiting members:a,b,c current: held_bytes:5 missing_disk_bytes:6 waits:7 closed_clients:1 waited_usec:1500000";
  addInfoMetrics(
    output,
    fields.split(" ").map((field) => `cluster_durable_${field}`),
  );
  expect(output.text().match(/(?<=^atoll_durable_).*/gm)).toEqual([
    'state{state="none"} 0',
    'state{state="confirming"} 0',
    'state{state="waiting"} 1',
    'state{state="refusing"} 0',
    "members 3",
    "current 0",
    "held_bytes 5",
    "missing_disk_bytes 6",
    "waits_total 7",
    "closed_clients_total 1",
    "waited_seconds_total 1.5",
  ]);
});

test("backups have an age, and a reason without the name of a piece", () => {
  const output = new Exposition();
  const fields = [
    "state:failing",
    "age_seconds:70",
    'failure:Cannot write /"usb"/00000007-ab/1.000003%3A full',
  ];
  addInfoMetrics(
    output,
    fields.map((field) => `cluster_site_backup_${field}`),
  );
  expect(output.text().match(/(?<=^atoll_backup_).* [^0]\d*$/gm)).toEqual([
    'state{state="failing"} 1',
    "age_seconds 70",
    'failure{reason="Cannot write /\\"usb\\": full"} 1',
  ]);
});

test("an uplink has its state and figures, and a short reason without IDs", () => {
  const metricsOf = (...fields: string[]) => {
    const output = new Exposition();
    addInfoMetrics(
      output,
      fields.map((field) => `uplink_${field}`),
    );
    return output.text().match(/(?<=^atoll_uplink_).*/gm);
  };
  expect(metricsOf()).toBeNull();
  expect(metricsOf("state:current", "reason:")!.join()).not.toContain("failure");
  for (const state of ["state:current", "state:behind"])
    expect(metricsOf(state, "reason:evicted", "warnings:2")!.at(-1)).toBe("warnings 2");
  const causes = `causes:${encodeCauses([cause("key-evicted", { subject: "r:ORACLE" })])}`;
  expect(metricsOf("state:failing", causes)).toContain(
    'cause{code="key-evicted",subject="r:ORACLE"} 1',
  );
  const figures = ["lag_seconds:70", "keys:3", "failing_keys:1", "waiting:9", "lost:2", "sent:5"];
  const reason = `reason:"a"%3A 1767225600000-12 is refused${"!".repeat(300)}`;
  expect(metricsOf("state:failing", reason, ...figures)).toEqual([
    'state{state="current"} 0',
    'state{state="behind"} 0',
    'state{state="offline"} 0',
    'state{state="failing"} 1',
    'state{state="stopped"} 0',
    ...["state_seconds 0", "lag_seconds 70", "keys 3", "failing_keys 1", "waiting 9", "lost 2"],
    ...["sent_total 5", "sent_bytes_total 0", "warnings 0"],
    `failure{reason="\\"a\\": N is refused${"!".repeat(183)}"} 1`,
  ]);
});
