/**
 * Runs the npm scripts. It needs only Node.js and npm: it installs the packages of package-lock.json if necessary, then
 * runs the task with Bun.
 *
 *   node build/run.mjs <task> [arguments]
 */
import { spawn } from "node:child_process";
import { accessSync, constants, existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { constants as osConstants } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { isPackageWanted, removeLinkToClone } from "./npm-package.mjs";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const modules = join(root, "node_modules");
const nodeMajorMin = 26;
const progressEveryMs = 5_000;
/** The real program has about 100 MB. Until it is moved there, a placeholder of a few hundred bytes is in its place. */
const bunBytesMin = 1_000_000;
/** The options of an npm that runs this script, such as `-g` or `--omit=dev`, are in the environment. These win. */
const installFlags = [
  "--global=false",
  "--location=project",
  `--prefix=${root}`,
  "--dry-run=false",
  "--include=dev",
  "--include=optional",
  "--no-audit",
  "--no-fund",
  "--loglevel=error",
];

const tasks = {
  start: {
    what: "build all, then start a cluster (atoll up)",
    run: (args) => bun("build/executable.ts").then(() => run(executable(), ["up", ...args])),
  },
  stop: {
    what: "stop the cluster (atoll down)",
    run: (args) => run(executable(), ["down", ...args]),
  },
  test: { what: "the checks and the quick tests", run: (args) => bun("build/test.ts", ...args) },
  stress: {
    what: "repeat test files beside busy processes; --help lists the options",
    run: (args) => {
      process.env.ATOLL_FULL ??= "1";
      return bun("build/stress.ts", ...args);
    },
  },
  build: {
    what: "build/out/atoll; with --all every target",
    run: (args) => bun("build/executable.ts", ...args),
  },
  release: {
    what: "archives and Debian packages, in build/out/release",
    run: (args) => bun("build/release/release.ts", ...args),
  },
  "check-release": {
    what: "everything that a release must pass; --help lists the options",
    run: (args) => bun("build/release-check/release-check.ts", ...args),
  },
  prepare: {
    what: "what npm runs before it packs: build/out/atoll",
    isWanted: () => isPackageWanted(root),
    run: () => bun("build/executable.ts").then(() => removeLinkToClone(root)),
  },
  bench: {
    what: "compare with redis-server",
    run: (args) => bun("build/executable.ts").then(() => bun("test/bench/main.ts", ...args)),
  },
  soak: {
    what: "all tests at their largest size, then *.soak.ts; with arguments only these",
    run: async (args) => {
      process.env.ATOLL_SOAK = "1";
      await (args.length === 0 ? bun("build/test.ts", "--install") : bun("build/executable.ts"));
      await bun("test", ...soaks(), ...args);
    },
  },
  "bad-days": {
    what: "a site of real boxes with random faults; --help lists the options",
    run: (args) => bun("test/soak/bad-days.ts", ...args),
  },
  guests: {
    what: "the packages on real kernels, with systemd and Docker, in QEMU",
    run: (args) => {
      process.env.ATOLL_BINARY = executable();
      return bun("test/guests/guests.ts", ...args);
    },
  },
  simulate: {
    what: "clusters with random faults in one process; see test/simulator/main.ts",
    run: (args) => bun("test/simulator/main.ts", ...args),
  },
  reference: {
    what: "update the generated pages and tables in docs/reference",
    run: () => bun("build/reference/reference.ts"),
  },
  check: {
    what: "types and lint, without the tests",
    run: (args) => bun("build/test.ts", "--checks", ...args),
  },
  types: {
    what: "type-check src and build",
    run: (args) =>
      tool("typescript", "tsc", ...args).then(() =>
        tool("typescript", "tsc", "-p", "src/dashboard/page", ...args),
      ),
  },
  lint: { what: "biome check", run: (args) => biome("check", ".", ...args) },
  format: { what: "biome check --write", run: (args) => biome("check", "--write", ".", ...args) },
  bun: { what: "run Bun itself", run: (args) => bun(...args) },
};

await main(process.argv[2], process.argv.slice(3));

async function main(name, args) {
  const task = Object.hasOwn(tasks, name ?? "") ? tasks[name] : undefined;
  if (task === undefined) {
    const list = Object.entries(tasks).map(([each, { what }]) => `  ${each.padEnd(15)}${what}`);
    fail(`which task? One of:\n${list.join("\n")}`);
  }
  try {
    if (task.isWanted?.() === false) return;
    checkHost();
    if (!isInstalled()) await install();
    await task.run(args);
  } catch (error) {
    fail(error instanceof Error ? error.message : String(error));
  }
}

/** Prints one line with the reason and exits with code 1. */
function fail(message) {
  process.stderr.write(`atoll: ${message}\n`);
  process.exit(1);
}

function checkHost() {
  const major = Number(process.versions.node.split(".")[0]);
  if (major < nodeMajorMin) {
    throw new Error(`Node.js ${nodeMajorMin} or newer is needed; this is ${process.version}`);
  }
  if (process.platform !== "linux" || !["x64", "arm64"].includes(process.arch)) {
    throw new Error(`Linux on x64 or arm64 is needed; this is ${process.platform} ${process.arch}`);
  }
  // On such a processor Bun ends with SIGILL, and prints nothing.
  if (
    process.arch === "x64" &&
    /^flags(?!.* sse4_2)/m.test(readFileSync("/proc/cpuinfo", "utf8"))
  ) {
    throw new Error(
      "a processor with SSE4.2 is needed; give a virtual machine the CPU type 'host'",
    );
  }
  try {
    accessSync(root, constants.W_OK);
  } catch {
    throw new Error(`cannot write to ${root}`);
  }
}

/**
 * Returns true when the installed packages (node_modules/.package-lock.json, written by npm) match the lock file.
 * Packages for other platforms are only in the lock file. The project and its workspace need no installation.
 */
function isInstalled() {
  const wanted = packagesOf(join(root, "package-lock.json"));
  const present = packagesOf(join(modules, ".package-lock.json"));
  if (wanted === undefined) throw new Error("package-lock.json is missing or damaged");
  if (present === undefined) return false;
  const same = (path) =>
    wanted[path]?.version === present[path]?.version &&
    wanted[path]?.integrity === present[path]?.integrity;
  const complete = Object.entries(wanted).every(
    ([path, { optional, link }]) =>
      link || !path.includes("node_modules/") || same(path) || (optional && !(path in present)),
  );
  return complete && Object.keys(present).every(same) && bunPath() !== undefined;
}

function packagesOf(path) {
  try {
    return JSON.parse(readFileSync(path, "utf8")).packages;
  } catch {
    return undefined;
  }
}

async function install() {
  const count = Object.keys(packagesOf(join(root, "package-lock.json")) ?? {}).length - 1;
  const startedAt = Date.now();
  const seconds = () => `${Math.round((Date.now() - startedAt) / 1000)} s`;
  say(`installing the pinned packages from the npm registry (npm ci, up to ${count} packages)...`);
  const progress = setInterval(() => say(`still installing, ${seconds()}`), progressEveryMs);
  const output = [];
  try {
    const npm = process.env.npm_execpath;
    const [program, args] = npm?.endsWith(".js")
      ? [process.execPath, [npm, "ci"]]
      : ["npm", ["ci"]];
    await run(program, [...args, ...installFlags], output);
  } catch (error) {
    process.stderr.write(output.join(""));
    const where = output.length > 0 ? "; the lines above say why" : "";
    throw new Error(`npm ci failed: ${error.message}${where}`);
  } finally {
    clearInterval(progress);
  }
  if (bunPath() === undefined) throw new Error("the bun package holds no program for this system");
  say(`installed in ${seconds()}`);
}

function say(message) {
  process.stdout.write(`atoll: ${message}\n`);
}

/**
 * Returns the path of Bun's program, or undefined. Each platform has its own package, and a script of the `bun` package
 * moves the program from there to bun/bin/bun.exe. npm may be configured not to run scripts, so both places are
 * checked.
 */
function bunPath() {
  const arch = process.arch === "arm64" ? "aarch64" : "x64";
  const names = [`bun-linux-${arch}`, `bun-linux-${arch}-musl`];
  if (existsSync("/etc/alpine-release")) names.reverse();
  return [
    join(modules, "bun", "bin", "bun.exe"),
    ...names.map((name) => join(modules, "@oven", name, "bin", "bun")),
  ].find((path) => existsSync(path) && statSync(path).size > bunBytesMin);
}

function executable() {
  return join(root, "build", "out", "atoll");
}

function soaks() {
  const found = readdirSync(join(root, "test"), { recursive: true }).filter((path) =>
    path.endsWith(".soak.ts"),
  );
  if (found.length === 0) throw new Error("there is no test/**/*.soak.ts");
  return ["--timeout", "7200000", ...found.map((path) => `./test/${path}`)];
}

function bun(...args) {
  return run(bunPath(), args);
}

function biome(...args) {
  return tool("@biomejs/biome", "biome", ...args);
}

/** Runs a JavaScript program of an installed package. */
function tool(name, binary, ...args) {
  return run(process.execPath, [join(modules, name, "bin", binary), ...args]);
}

/**
 * Runs a program until it ends. SIGTERM and SIGHUP are forwarded to it, and it decides when to stop. On Ctrl-C the
 * terminal sends SIGINT to both programs; exit code 0 then counts as success. With `output`, the program's text is
 * stored there and not shown. If it fails, this program exits with the same code, unless `output` is given.
 */
function run(program, args, output) {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, {
      cwd: root,
      stdio: output === undefined ? "inherit" : ["ignore", "pipe", "pipe"],
    });
    child.stdout?.on("data", (chunk) => output.push(chunk.toString()));
    child.stderr?.on("data", (chunk) => output.push(chunk.toString()));
    const forward = (signal) => child.kill(signal);
    const stay = () => {};
    process.on("SIGINT", stay);
    process.on("SIGTERM", forward);
    process.on("SIGHUP", forward);
    child.on("error", (error) => {
      reject(new Error(error.code === "ENOENT" ? `${program} is not installed` : error.message));
    });
    child.on("close", (code, signal) => {
      process.off("SIGINT", stay);
      process.off("SIGTERM", forward);
      process.off("SIGHUP", forward);
      const status = code ?? 128 + (osConstants.signals[signal] ?? 0);
      if (status === 0) resolve();
      else if (output !== undefined) reject(new Error(`exit code ${status}`));
      else process.exit(status);
    });
  });
}
