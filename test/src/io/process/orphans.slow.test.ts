import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { missingNeed, unless } from "../../../support/needs.ts";
import { freePort } from "../../../support/ports.ts";
import { atollCommand, until } from "../../../support/server.ts";
import { statusOf } from "../../../support/site-box.ts";

const inContainer = ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"];
const probe = { command: [...inContainer, "true"], what: "PID namespaces" };
const childrenOf = (pid) =>
  readFileSync(`/proc/${pid}/task/${pid}/children`, "latin1").match(/\d+/g) ?? [];

unless(missingNeed({ programs: ["nsenter"], probe }), test)(
  "as process 1, a server reaps orphans",
  async () => {
    const words = ["server", "--port", `${freePort()}`, "--save", ""];
    const container = Bun.spawn([...inContainer, ...atollCommand(), ...words], { cwd: "/" });
    try {
      await container.stdout.getReader().read();
      const [server] = childrenOf(container.pid);
      const shell = ["sh", "-c", "(sleep 0.3; exit 3) & sleep 0.3 &"];
      await Bun.spawn(["nsenter", "--target", server, "--pid", ...shell], { stdout: "ignore" })
        .exited;
      await until(() => childrenOf(server).some((pid) => statusOf(+pid)[0] === "Z"));
      await until(() => childrenOf(server).length === 0, 10_000);
      expect(container.exitCode).toBeNull();
    } finally {
      container.kill("SIGKILL");
      await container.exited;
    }
  },
);
