import { expect, test } from "bun:test";
import { deletedNodeUnaware } from "../../../../src/base/tools/tool-warnings.ts";
import { jsonResult } from "../../../../src/cli/cluster/json-result.ts";

test("a warning arrives unchanged in the tool's JSON, where the dashboard looks for it", () => {
  const messages = [{ level: "warning", text: `${deletedNodeUnaware}\n` }];
  const result = JSON.parse(jsonResult({ nodes: [], messages, replies: new Map() }, true));
  expect(result.warnings).toEqual([deletedNodeUnaware]);
});
