/** What a new user does with an installed `atoll`: `atoll up`, a write, a killed primary, and the key is still there. */
import { expect } from "bun:test";
import { mkdtempSync, readFileSync, readlinkSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { fromByteText } from "../../src/base/bytes/bytes.ts";
import { RespClient } from "../../src/remote/resp-client.ts";
import type { Needs } from "../support/run/needs.ts";
import { freePorts } from "../support/run/ports.ts";
import { outputOf } from "../support/run/programs.ts";
import { pace } from "../support/run/time.ts";
import { until } from "../support/servers/server.ts";

export interface Emulator {
  readonly program: string;
  readonly variables: readonly string[];
}

export const WITHOUT_AVX: Emulator = {
  program: "qemu-x86_64-static",
  variables: ["QEMU_CPU=Denverton"],
};
export const ARM64: Emulator = {
  program: "qemu-aarch64-static",
  variables: ["QEMU_LD_PREFIX=/usr/aarch64-linux-gnu"],
};

const NODES = 6;
const WITHIN_MS = 120_000;
const OWN_NAMESPACE = ["unshare", "--map-root-user", "--mount"];
const TABLE = "/proc/sys/fs/binfmt_misc";
const MOUNT_TABLE = `mount -t binfmt_misc none ${TABLE}`;
const ELF_HEADER_BYTES = 64;

export function emulation({ program }: Emulator): Needs {
  const command = [...OWN_NAMESPACE, "sh", "-c", MOUNT_TABLE];
  return {
    programs: [program],
    probe: { command, what: "binfmt_misc in user namespaces (Linux 6.7)" },
  };
}

/**
 * Returns a command that runs `atoll`, and every process that this starts from itself, in the emulator. qemu does not
 * follow `execve`, so the kernel is told to give it files with this header. That holds only in a namespace of its own.
 */
async function emulated(atoll: string, { program, variables }: Emulator): Promise<string[]> {
  const header = Buffer.from(await Bun.file(atoll).slice(0, ELF_HEADER_BYTES).arrayBuffer());
  const rule = `:atoll:M::${header.toString("hex").replace(/../g, "\\x$&")}::${Bun.which(program)}:`;
  const script = `${MOUNT_TABLE} && printf %s "$0" > ${TABLE}/register && exec "$@"`;
  return [...OWN_NAMESPACE, "sh", "-c", script, rule, "env", ...variables, atoll];
}

export async function expectKeyAfterKilledPrimary(
  atoll: string,
  emulator?: Emulator,
): Promise<void> {
  const command = emulator === undefined ? [atoll] : await emulated(atoll, emulator);
  const cwd = mkdtempSync(join(tmpdir(), "atoll-first-"));
  const run = (...args: (string | number)[]) =>
    outputOf([...command, ...args.map(String)], { cwd });
  const first = freePorts(NODES);
  const ports = Array.from({ length: NODES }, (_, index) => first + index);
  const pidOf = (port: number) =>
    Number(readFileSync(join(cwd, `atoll-data/${port}/atoll.pid`), "utf8"));
  let said: string;
  try {
    await run("up", "--detach", "--port", first);
    for (const port of ports) {
      const program = basename(readlinkSync(`/proc/${pidOf(port)}/exe`));
      expect(program).toBe(emulator?.program ?? "atoll");
    }
    // The first node has the slot of this key.
    expect(await run("cli", "-c", "-p", first + 1, "set", "hello", "wörld")).toBe("OK");
    const primary = await RespClient.connect({
      host: "127.0.0.1",
      port: first,
      timeoutMs: WITHIN_MS,
    });
    expect(
      await primary.call("EVAL", "return redis.call('APPEND', KEYS[1], 6 * 7)", "1", "hello"),
    ).toMatchObject({ type: "integer", text: "8" });
    expect(await primary.call("WAIT", "1", "0")).toMatchObject({ type: "integer", text: "1" });
    primary.close();

    process.kill(pidOf(first), "SIGKILL");
    let holder: number | undefined;
    await until(
      async () => {
        const values = await Promise.all(ports.slice(1).map(valueAt));
        holder = ports.slice(1).find((_, index) => values[index] === "wörld42");
        if (holder === undefined) await pace(250);
        return holder !== undefined;
      },
      WITHIN_MS,
      () => "a replica to take over",
    );
    expect(await run("cli", "-p", holder!, "get", "hello")).toBe("wörld42");
  } finally {
    // Another namespace would not be allowed to look at the nodes.
    const outside = emulator === undefined ? [] : ["env", ...emulator.variables, emulator.program];
    said = await outputOf([...outside, atoll, "down"], { cwd });
    rmSync(cwd, { recursive: true });
  }
  expect(said).toEndWith("All nodes are stopped.");
}

async function valueAt(port: number): Promise<unknown> {
  const client = await RespClient.connect({ host: "127.0.0.1", port, timeoutMs: WITHIN_MS });
  const reply = await client.send(["GET", "hello"]).finally(() => client.close());
  return fromByteText(reply.text);
}
