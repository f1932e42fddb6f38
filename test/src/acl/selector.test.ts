/**
 * Tests how ACL rules change a selector. `applied` returns the first error, or else the rules that describe the
 * resulting selector.
 */
import { expect, test } from "bun:test";
import {
  applySelectorRule,
  emptySelector,
  ruleFaults,
  selectorRules,
} from "../../../src/acl/selector.ts";

function applied(rules: string): string {
  const selector = emptySelector("allchannels");
  for (const rule of rules.split(" ")) {
    const fault = applySelectorRule(selector, rule);
    if (fault !== undefined) return fault;
  }
  return selectorRules(selector).join(" ");
}

test.each([
  ["ALLKEYS allcommands", "~* &* +@all"],
  ["%R~a %W~a %r~B %W~c", "~a %R~B %W~c &* -@all"],
  ["~a resetkeys ~b resetchannels &c", "~b resetchannels &c -@all"],
  ["+GET +@hash -get", "&* -@all +@hash -get"],
  ["+get -get", "&* -@all"],
  ["+config|get +select|0 +config", "&* -@all +select|0 +config"],
  ["+ts.other -ts.add|k +@timeseries", "&* -@all +ts.other -ts.add|k +@timeseries"],
  ["+json.get +@bloom", "&* -@all +json.get +@bloom"],
])("%s is described as %s", (rules, description) => {
  expect(applied(rules)).toBe(description);
});

test.each([
  ["get", "syntax"],
  ["%X~a", "syntax"],
  ["~a\tb", "syntax"],
  ["-flushal", "unknownName"],
  ["+@none", "unknownName"],
  ["-select|0", "unknownName"],
  ["+ts.add|a:b", "unknownName"],
  ["+bf.add|a:b", "unknownName"],
  ["+config|get|port", "argumentOfSubcommand"],
  ["~* ~a", "afterAllKeys"],
  ["&a", "afterAllChannels"],
  ["db=-1", "databaseRange"],
] as const)("%j is refused: %s", (rules, fault) => {
  expect(applied(rules)).toBe(ruleFaults[fault]);
});
