import { expect, test } from "bun:test";
import { hiddenSamplesText } from "../../../src/resp/hidden-info.ts";

test("only a primary reports hidden samples, with the colons of the key restored", () => {
  const fields = 'hidden_series:2\r\nhidden_series_example:TS.DEL "a\\x3ab" 5 +\r\n';
  expect(hiddenSamplesText(`role:master\r\n${fields}`)).toEndWith('TS.DEL "a:b" 5 +');
  expect(hiddenSamplesText(`role:slave\r\n${fields}`)).toBeUndefined();
  expect(hiddenSamplesText("role:master\r\n")).toBeUndefined();
});
