/**
 * A system that tests may change: an overlay in memory over this machine's files, with its own processes and its own
 * network, which has only the loopback interface. `ATOLL_SCRATCH_BASE` names another tree to begin with.
 */
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { Probe } from "../support/run/needs.ts";
import { outputOf, type ProgramRun, runProgram } from "../support/run/programs.ts";
import { untilTool } from "../support/tools/status.ts";

const NAMESPACES = ["--mount", "--net", "--pid"];
const ENVIRONMENT = [
  "env",
  "-i",
  "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
];

/** Ends with its standard input, and all processes of the namespace end with it. */
const SET_UP = `
  ip link set lo up
  mount -t tmpfs none "$0"
  cd "$0"
  mkdir upper work root
  mount -t overlay none -o "lowerdir=$1,upperdir=upper,workdir=work" root
  cd root
  mount -t proc none proc
  mount -t tmpfs -o mode=755 none run
  mount -t tmpfs none tmp
  mount -t tmpfs -o mode=755 none dev
  for name in null zero random urandom; do touch dev/$name; mount --bind /dev/$name dev/$name; done
  exec chroot . sh -c 'echo ready; exec cat'`;

export const scratchRootNeeds: Probe = {
  command: ["sh", "-c", `[ "$(id -u)" = 0 ] && unshare ${NAMESPACES.join(" ")} --fork true`],
  what: "root, or no namespaces",
};

export class ScratchRoot {
  private constructor(
    private readonly holder: Bun.Subprocess<"pipe">,
    private readonly pid: string,
    private readonly mountPoint: string,
  ) {}

  static async create(): Promise<ScratchRoot> {
    const mountPoint = mkdtempSync(join(tmpdir(), "atoll-root-"));
    const base = process.env["ATOLL_SCRATCH_BASE"] ?? "/";
    const holder = Bun.spawn(
      ["unshare", ...NAMESPACES, "--fork", "sh", "-ec", SET_UP, mountPoint, base],
      {
        stdin: "pipe",
      },
    );
    const { done } = await holder.stdout.getReader().read();
    if (done) throw new Error("cannot set up a scratch root");
    const pid = readFileSync(`/proc/${holder.pid}/task/${holder.pid}/children`, "utf8").trim();
    return new ScratchRoot(holder, pid, mountPoint);
  }

  copyIn(source: string, target: string): void {
    const path = `/proc/${this.pid}/root${target}`;
    mkdirSync(dirname(path), { recursive: true });
    copyFileSync(source, path);
  }

  /** Runs a shell script as root, and returns its output. Throws an error if a command fails. */
  sh(script: string, ...args: readonly string[]): Promise<string> {
    return outputOf(this.command(script, args));
  }

  /** Like `sh`, for a script that may fail. */
  run(script: string, ...args: readonly string[]): Promise<ProgramRun> {
    return runProgram(this.command(script, args));
  }

  /** Starts a script that becomes a server, and waits until `check` succeeds. Returns the process ID and its end. */
  async serve(check: string, script: string, ...args: readonly string[]): Promise<Served> {
    const pidFile = `/run/server-${crypto.randomUUID()}`;
    let early: ProgramRun | undefined;
    const ended = this.run(`echo $$ > ${pidFile}; ${script}`, ...args).then((run) => {
      early = run;
      return run;
    });
    const hasStartedOrEnded = async () => early !== undefined || (await this.run(check)).code === 0;
    await untilTool(hasStartedOrEnded, 60_000, () => check);
    if (early !== undefined)
      throw new Error(`the server has ended:\n${early.output}${early.errors}`);
    const pid = await this.sh(`cat ${pidFile}`);
    return { pid, stop: () => this.sh(`kill ${pid}`).then(() => ended) };
  }

  async close(): Promise<void> {
    await this.holder.stdin.end();
    await this.holder.exited;
    rmdirSync(this.mountPoint);
  }

  private command(script: string, args: readonly string[]): string[] {
    const enter = ["nsenter", `--target=${this.pid}`, ...NAMESPACES, "--root", "--wd"];
    return [...enter, ...ENVIRONMENT, "sh", "-ec", script, "sh", ...args];
  }
}

export interface Served {
  readonly pid: string;
  /** Sends SIGTERM, and waits for the end. */
  readonly stop: () => Promise<ProgramRun>;
}
