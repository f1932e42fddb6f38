/** Runs other programs to their end, for the tests of the build and of the packages. */

export interface ProgramRun {
  readonly code: number;
  readonly output: string;
  readonly errors: string;
}

export interface ProgramOptions {
  readonly cwd?: string;
  readonly input?: string;
  /** Added to the environment. */
  readonly env?: Readonly<Record<string, string>>;
}

/** The variables of the npm that runs the tests would steer an npm that a test runs. */
function environment(): Record<string, string | undefined> {
  const ofNpm =
    /^(?:npm_(?:command|execpath|lifecycle|package|config_(?:local_|global_)?prefix)|ATOLL_COMMIT)/;
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !ofNpm.test(name)));
}

export async function runProgram(
  command: readonly string[],
  options: ProgramOptions = {},
): Promise<ProgramRun> {
  const child = Bun.spawn([...command], {
    cwd: options.cwd ?? "/",
    env: { ...environment(), ...options.env },
    stdin: options.input === undefined ? "ignore" : Buffer.from(options.input),
    stdout: "pipe",
    stderr: "pipe",
  });
  const [output, errors, code] = await Promise.all([
    child.stdout.text(),
    child.stderr.text(),
    child.exited,
  ]);
  return { code, output, errors };
}

/** Returns the output without the space around it. Throws an error with all messages if the program fails. */
export async function outputOf(
  command: readonly string[],
  options?: ProgramOptions,
): Promise<string> {
  const { code, output, errors } = await runProgram(command, options);
  if (code !== 0) throw new Error(`${command.join(" ")}: exit code ${code}\n${output}${errors}`);
  return output.trim();
}

/** Makes `directory` a repository if it is none, and commits all its files. Returns the commit. */
export async function commitAll(directory: string): Promise<string> {
  const git = (...args: string[]) =>
    outputOf(["git", "-c", "user.name=Test", "-c", "user.email=test@example.org", ...args], {
      cwd: directory,
      env: { GIT_CONFIG_GLOBAL: "/dev/null" },
    });
  await git("init", "-q");
  await git("add", "-A");
  await git("commit", "-q", "-m", "Test");
  return await git("rev-parse", "HEAD");
}
