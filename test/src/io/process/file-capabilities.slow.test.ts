/** An ordinary user runs an executable that `setcap` has allowed to open low ports. */
import { expect, test } from "bun:test";
import { chownSync, copyFileSync, mkdtempSync, readFileSync, readlinkSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { useExecutable } from "../../../support/cluster/cluster.ts";
import { missingProgram, missingRoot, unless } from "../../../support/run/needs.ts";
import { freePort } from "../../../support/run/ports.ts";
import { outputOf } from "../../../support/run/programs.ts";
import { until } from "../../../support/servers/server.ts";

const USER = 65534;
/** `env` stands for the user's shell, which has none of the capabilities that `setpriv` still holds. */
const AS_USER = ["setpriv", `--reuid=${USER}`, `--regid=${USER}`, "--clear-groups", "env"];

unless(missingRoot ?? missingProgram("setcap", "setpriv"), test)(
  "atoll up repeats its start, and atoll down stops it even without the capability",
  async () => {
    await using stack = new AsyncDisposableStack();
    const cwd = mkdtempSync(join(tmpdir(), "atoll-capabilities-"));
    stack.defer(() => rmSync(cwd, { recursive: true }));
    chownSync(cwd, USER, USER);
    const program = join(cwd, "atoll");
    copyFileSync(await useExecutable(), program);
    await outputOf(["setcap", "cap_net_bind_service=+ep", program]);

    // Under this limit the second start needs a variable that the C library removes again.
    const line = `ulimit -v 2500000; exec ./atoll up --shards 1 --replicas 0 --dashboard-port 0 --port ${freePort()} > out 3< /dev/zero`;
    const up = stack.use(Bun.spawn([...AS_USER, "sh", "-c", line], { cwd }));
    const output = () => Bun.file(join(cwd, "out")).text().catch(String);
    await until(async () => (await output()).includes("Ctrl-C"), 60_000);
    expect(readFileSync(`/proc/${up.pid}/environ`, "latin1")).toContain("ATOLL_ADDED_VARIABLES");
    // Only a process that can read its own files in /proc keeps its descriptors.
    expect(readlinkSync(`/proc/${up.pid}/fd/3`)).toBe("/dev/zero");

    // An upgrade that replaces the executable has the same effect.
    await outputOf(["setcap", "-r", program]);
    expect(await outputOf([...AS_USER, program, "down"], { cwd })).toContain(`process ${up.pid}`);
    expect(await up.exited).toBe(0);
  },
);
