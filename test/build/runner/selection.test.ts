import { expect, test } from "bun:test";
import { canFollowImports, filesMatching } from "../../../build/runner/selection.ts";
import { root } from "../../../build/tools.ts";

const files = ["test/a/one.test.ts", "test/a/two.test.ts", "test/b/one.test.ts"];

test("a pattern is a part of a path, also as a shell completes it", () => {
  expect(filesMatching(["./test/a/", "two"], files)).toEqual(files.slice(0, 2));
  expect(filesMatching([`${root}/test/b`], files)).toEqual([files[2]]);
});

test("a mistyped pattern is not ignored", () => {
  expect(() => filesMatching(["one", "tow"], files)).toThrow('no test file has "tow"');
});

test.each([
  ["test/support/site/site.ts", true, true],
  ["src/base/log.ts", true, false],
  ["test/support/deleted.ts", false, false],
  ["assembly/abi.ts", false, false],
  ["test/servers/formats/site.json", false, false],
])(
  "imports show what a change of %s affects: computation %p, servers %p",
  (path, computation, servers) => {
    expect([canFollowImports("computation", [path]), canFollowImports("servers", [path])]).toEqual([
      computation,
      servers,
    ]);
  },
);
