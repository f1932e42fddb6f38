/** The project's shell scripts. */
import { expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "../../build/tools.ts";
import { missingProgram, unless } from "../support/run/needs.ts";
import { runProgram } from "../support/run/programs.ts";

unless(missingProgram("shellcheck"), test)("shellcheck finds nothing", async () => {
  const scripts = [".ci/*", "build/docker/**", "build/release/**", "test/guests/*"]
    .flatMap((pattern) => [...new Bun.Glob(pattern).scanSync({ cwd: root, dot: true })])
    .filter(
      (path) => path.endsWith(".bash") || /^#!.*sh\b/.test(readFileSync(join(root, path), "utf8")),
    );
  expect(scripts).toContain(".ci/run");
  expect(await runProgram(["shellcheck", ...scripts], { cwd: root })).toEqual({
    code: 0,
    output: "",
    errors: "",
  });
});

unless(missingProgram("bash"), test)(
  "without micromamba, .ci/run says so before it installs anything",
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "atoll-ci-"));
    try {
      for (const name of ["bash", "dirname", "grep"])
        symlinkSync(Bun.which(name), join(folder, name));
      const env = { PATH: folder, ATOLL_LATER_SERVERS: folder };
      const { code, output, errors } = await runProgram([join(root, ".ci/run")], { env });
      expect(errors).toStartWith("micromamba is not on the PATH");
      expect([code, output]).toEqual([1, "0 passed, 1 failed\n"]);
    } finally {
      rmSync(folder, { recursive: true });
    }
  },
);
