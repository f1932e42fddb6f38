import { expect, test } from "bun:test";
import {
  accessDirectives,
  directiveText,
  outdatedDirectives,
} from "../../../src/box/access-directives.ts";
import { defaultText } from "../../../src/config/directives.ts";
import { boxOptions } from "../../support/site/box-folder.ts";

test.each([
  ["", "", ""],
  ["--plain-socket=s", "", "cluster-plain-socket"],
  ["", "cluster-sentinel-port 26379", "cluster-sentinel-port"],
  ["--require-tls", "cluster-require-tls no", "cluster-require-tls"],
  ["--plain-port=6379", "cluster-plain-port 0", "cluster-plain-port"],
  ["--plain-port=6379", "cluster-plain-port 6379", ""],
])("with the option %j, a running node that has %j differs in %j", (option, reply, names) => {
  const wanted = accessDirectives(option ? boxOptions(option) : boxOptions(), 7000);
  const defaults = Object.keys(wanted).flatMap((name) => [name, defaultText(name)]);
  const items = [...defaults, ...reply.split(" ")].map((text) => ({ text }));
  expect(outdatedDirectives(wanted, { items }).join()).toBe(names);
});

test("an option that is a flag reaches the nodes as yes, or not at all", () => {
  expect([true, false, 0].map(directiveText)).toEqual(["yes", undefined, "0"]);
});
