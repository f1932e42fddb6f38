import { expect, test } from "bun:test";
import { ownNodeOf } from "../../../src/box/node-link.ts";
import { Exposition } from "../../../src/http/metrics/exposition.ts";
import { addInfoMetrics } from "../../../src/http/metrics/info-metrics.ts";
import { fileCheckLines, readFileCheck } from "../../../src/resp/file-check-info.ts";

const repaired = {
  isRunning: false,
  isOverdue: false,
  isDiskBad: false,
  lastMs: 5000,
  damagedFiles: 0,
  damageCount: 2,
  lastDamage: "nodes.conf is missing",
};
const infoOf = (status) => `${fileCheckLines(status).join("\r\n")}\r\n`;

test("the fields are read as they were written, and other servers have none", () => {
  expect(readFileCheck(infoOf(repaired))).toEqual(repaired);
  expect(readFileCheck("role:master\r\n")).toBeUndefined();
});

test("a box warns of damage until it is repaired, and of an overdue check", () => {
  const warning = (change) =>
    ownNodeOf(1, `cluster_site_voters:3\r\n${infoOf({ ...repaired, ...change })}`, "", {
      items: [],
    }).warning;
  expect(warning({})).toBeUndefined();
  expect(warning({ damagedFiles: 1 })).toContain("not repaired yet");
  expect(warning({ isOverdue: true })).toContain("two weeks");
});

test("both checks have metrics, but no time before their first result", () => {
  const output = new Exposition();
  const comparison = ["compare_last_time:-1", "compare_overdue:1", "compare_differing_nodes:3"];
  addInfoMetrics(output, [...comparison, ...fileCheckLines(repaired)]);
  expect(output.text().match(/(?<=^atoll_).*/gm)).toEqual([
    "compare_overdue 1",
    "file_check_last_timestamp_seconds 5",
    "file_check_overdue 0",
    "compare_differing_nodes 3",
    "file_check_damaged_files 0",
    "file_check_bad_disk 0",
    "file_check_damage_found_total 2",
  ]);
});
