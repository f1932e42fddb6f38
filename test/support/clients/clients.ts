/** Runs Atoll's client and redis-cli with the same arguments. */
import { expect } from "bun:test";
import { requireTool } from "../servers/oracle.ts";
import { atollCommand } from "../servers/server.ts";

export interface ClientRun {
  readonly code: number;
  /** Latin-1, one character per byte. */
  readonly output: string;
  readonly errors: string;
}

export interface ClientInput {
  /** Standard input. Default: empty. */
  readonly input?: string | Uint8Array;
  readonly env?: Record<string, string>;
  /** The name by which the program is called. */
  readonly name?: string;
}

const RUN_LIMIT_MS = 55_000;

async function run(
  command: readonly string[],
  { input, env, name }: ClientInput,
): Promise<ClientRun> {
  const child = Bun.spawn([...command], {
    stdin: Buffer.from(input ?? ""),
    stdout: "pipe",
    stderr: "pipe",
    env: { ...process.env, ...env },
    timeout: RUN_LIMIT_MS,
    ...(name === undefined ? {} : { argv0: name }),
  });
  const [output, errors] = await Promise.all([
    new Response(child.stdout).arrayBuffer(),
    new Response(child.stderr).arrayBuffer(),
  ]);
  const text = (bytes: ArrayBuffer): string => Buffer.from(bytes).toString("latin1");
  return { code: await child.exited, output: text(output), errors: text(errors) };
}

export function runAtollClient(
  args: readonly string[],
  options: ClientInput = {},
): Promise<ClientRun> {
  return run([...atollCommand(), "cli", ...args], options);
}

/** Runs Atoll as if a link with this name had been called. */
export function runAtollAs(
  name: string,
  args: readonly string[],
  options: ClientInput = {},
): Promise<ClientRun> {
  return run([...atollCommand(), ...args], { ...options, name });
}

/** Runs the client on a terminal. Returns all that it has written there. */
export async function runOnTerminal(args: readonly string[], tool = "cli"): Promise<ClientRun> {
  let output = "";
  const closed = Promise.withResolvers<void>();
  const child = Bun.spawn([...atollCommand(), tool, ...args], {
    env: { ...process.env, TERM: "dumb" },
    terminal: {
      cols: 100,
      rows: 30,
      data: (_, bytes) => {
        output += Buffer.from(bytes).toString("latin1");
      },
      exit: () => closed.resolve(),
    },
  });
  // The last output may arrive after the exit.
  const [code] = await Promise.all([child.exited, closed.promise]);
  child.terminal?.close();
  return { code, output, errors: "" };
}

export function runRedisCli(
  args: readonly string[],
  options: ClientInput = {},
): Promise<ClientRun> {
  return run([requireTool("redis-cli"), ...args], options);
}

/** Expects the same output, errors and exit code of both, one after the other. Returns them. */
export async function expectSameRun(
  args: readonly string[],
  options: ClientInput = {},
): Promise<ClientRun> {
  const expected = await runRedisCli(args, options);
  expect({ args, ...(await runAtollClient(args, options)) }).toEqual({ args, ...expected });
  return expected;
}
