/** `npm run guests`: runs the packages on real kernels, in QEMU. See docs/contributing/testing.md. */
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { parseArgs } from "node:util";
import { root, runProgram } from "../../build/tools.ts";
import { outputDirectory } from "../../build/wasm.ts";
import { certificatesOf } from "../../src/secret/authority.ts";
import { newSecretText, Secret } from "../../src/secret/secret.ts";
import { within } from "../support/run/time.ts";
import { startServer } from "../support/servers/server.ts";
import { type Architecture, busyboxDisk, cache, dockerDisk, kernel } from "./debian.ts";

interface Guest {
  readonly name: string;
  readonly kernel: Parameters<typeof kernel>;
  readonly disk: (architecture: Architecture) => Promise<string>;
  readonly qemu: string;
  readonly script: string;
  /** For the kernel, which hands unknown ones to the script as variables. */
  readonly parameters: string;
  readonly before?: (job: string) => void;
  readonly after?: ((job: string) => Promise<string>) | undefined;
}

const X64 = "qemu-system-x86_64 -M q35 -cpu Nehalem";
const arm64 = (pageKb: number, image: string, cpu: string): Guest => ({
  name: `arm64-${pageKb}k`,
  kernel: ["trixie", "arm64", image],
  disk: busyboxDisk,
  qemu: `qemu-system-aarch64 -M virt -cpu ${cpu} -m 1024`,
  script: "arm64.sh",
  parameters: `console=ttyAMA0 PAGE_KB=${pageKb}`,
  after: loadFiles,
});
const GUESTS: readonly Guest[] = [
  {
    name: "docker",
    kernel: ["trixie", "amd64", "amd64"],
    disk: dockerDisk,
    qemu: `${X64} -m 3072`,
    script: "docker.sh",
    parameters:
      "console=ttyS0 systemd.run=/job/run.sh systemd.unit=basic.target systemd.wants=kernel-command-line.service",
    before: prepareDocker,
  },
  arm64(4, "arm64", "cortex-a53"),
  arm64(16, "arm64-16k", "cortex-a76"),
  {
    name: "small",
    kernel: ["bullseye", "amd64", "amd64"],
    disk: busyboxDisk,
    qemu: `${X64} -m 512`,
    script: "small.sh",
    parameters: "console=ttyS0",
    before: prepareSecret,
  },
];
const PROGRAMS = "qemu-system-x86_64 qemu-system-aarch64 mmdebstrap depmod mke2fs cpio".split(" ");
const PACKAGES = "qemu-system-x86 qemu-system-arm mmdebstrap kmod e2fsprogs cpio";
/** For each kernel. The last three save work for the emulator. */
const PARAMETERS = "quiet panic=-1 mitigations=off norandmaps tsc=reliable";
/** For each check, not for a whole guest, which can take an hour on a busy host. */
const CHECK_MS_MAX = 28 * 60_000;

const startedMs = Date.now();
const running = new Set<Bun.Subprocess>();

function say(who: string, text: string): void {
  const seconds = Math.round((Date.now() - startedMs) / 1000);
  process.stdout.write(`${String(seconds).padStart(5)} s  ${who.padEnd(10)} ${text}\n`);
}

/** Stage 1 of the Dockerfile needs a network, so a stage with the package's executable takes its place. */
function prepareDocker(job: string): void {
  mkdirSync(join(job, "clone/build/out"), { recursive: true });
  cpSync(join(root, "build/docker"), join(job, "clone/build/docker"), { recursive: true });
  const real = readFileSync(join(root, "Dockerfile"), "utf8");
  const stage2 = real.slice(real.lastIndexOf("\nFROM "));
  const stage1 = "FROM scratch AS build\nCOPY build /atoll/build";
  writeFileSync(join(job, "clone/Dockerfile"), stage1 + stage2);
  const whole = readFileSync(join(root, "docs/start/containers.md"), "utf8");
  const page = whole.slice(0, whole.indexOf("\n## Kubernetes")).replaceAll("\\\n", "");
  writeFileSync(join(job, "page"), page.match(/(?<=^```sh\n)[^`]+/gm)?.join("") ?? "");
}

/** A replica of a site accepts only a primary with a certificate from the site's secret. */
function prepareSecret(job: string): void {
  const text = newSecretText();
  writeFileSync(join(job, "site.key"), `${text}\n`);
  const { identity } = certificatesOf([new Secret(text)], ["127.0.0.1"]);
  writeFileSync(join(job, "node.pem"), [identity?.chain, identity?.key].flat().join("\n"));
}

async function loadFiles(job: string): Promise<string> {
  const digest = readFileSync(join(job, "digest"), "utf8").trim();
  for (const appendOnly of ["no", "yes"]) {
    const args = ["--appendonly", appendOnly, "--enable-debug-command", "yes", "--save", ""];
    const server = await startServer({ directory: join(job, "files"), args });
    try {
      const client = await server.connect();
      const found = await client.must("DEBUG", "DIGEST").finally(() => client.close());
      if (found !== digest) throw new Error(`x64 has other data, with appendonly ${appendOnly}`);
    } finally {
      await server.stop();
    }
  }
  return "an x64 server has the same data from its RDB file, and from its append-only files";
}

/** Runs a guest until its script ends. `job` is shared with it, and its disk forgets all changes. */
async function boot(guest: Guest, job: string, log: string, showsAll: boolean): Promise<void> {
  const system = await kernel(...guest.kernel);
  const disk = await guest.disk(guest.kernel[1]);
  const tree = join(job, "initrd");
  cpSync(join(system, "initrd"), tree, { recursive: true });
  cpSync(join(import.meta.dir, "init.sh"), join(tree, "init"));
  await Bun.$`mkdir -p dev root && find . | cpio --quiet -o -H newc > ../initrd.cpio`.cwd(tree);
  const qemu = Bun.spawn(
    [
      ...`${guest.qemu} -accel tcg -nic none -nodefaults -display none -no-reboot`.split(" "),
      ...["-serial", "stdio", "-append", `${PARAMETERS} ${guest.parameters}`],
      // A busy guest's clock counts a nanosecond for each instruction, so slow emulation causes no timeouts.
      ...["-icount", "shift=0"],
      ...["-kernel", join(system, "vmlinuz"), "-initrd", `${tree}.cpio`],
      ...["-drive", `file=${disk},format=raw,if=virtio,snapshot=on`],
      ...["-virtfs", `local,path=${job},mount_tag=job,security_model=none`],
      "-virtfs",
      `local,path=${system}/modules,mount_tag=modules,security_model=none,readonly=on`,
    ],
    { stdin: "ignore", stdout: "pipe", stderr: "inherit" },
  );
  running.add(qemu);
  const lines = createInterface(Readable.from(qemu.stdout))[Symbol.asyncIterator]();
  /** Returns true after a check, and false after the script. */
  const follow = async (): Promise<boolean> => {
    for (let next = await lines.next(); !next.done; next = await lines.next()) {
      const line = next.value;
      appendFileSync(log, `${line}\n`);
      if (line === "exit: 0") return false;
      if (line.startsWith("exit: ")) throw new Error("a check failed");
      if (showsAll || line.startsWith("ok: ")) say(guest.name, line);
      if (line.startsWith("ok: ")) return true;
    }
    throw new Error("the guest ended early");
  };
  try {
    while (await within(follow(), CHECK_MS_MAX, "the guest's next check"));
  } finally {
    qemu.kill("SIGKILL");
    await qemu.exited;
  }
}

async function passes(guest: Guest, showsAll: boolean): Promise<boolean> {
  const job = mkdtempSync(join(cache, "job-"));
  const log = join(cache, `${guest.name}.log`);
  writeFileSync(log, "");
  try {
    const release = join(outputDirectory, "release");
    const [name = ""] = new Bun.Glob(`*_${guest.kernel[1]}.deb`).scanSync(release);
    cpSync(join(release, name), join(job, "atoll.deb"));
    cpSync(join(import.meta.dir, "run.sh"), join(job, "run.sh"));
    cpSync(resolve(import.meta.dir, guest.script), join(job, "checks.sh"));
    guest.before?.(job);
    await boot(guest, job, log, showsAll);
    if (guest.after) say(guest.name, `ok: ${await guest.after(job)}`);
    return true;
  } catch (error) {
    if (!showsAll) process.stdout.write(readFileSync(log, "utf8").slice(-20_000));
    say(guest.name, `FAILED: ${error instanceof Error ? error.message : error}; see ${log}`);
    return false;
  } finally {
    rmSync(job, { recursive: true });
  }
}

async function main(): Promise<boolean> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      script: { type: "string" },
      append: { type: "string", default: "" },
      "no-build": { type: "boolean" },
    },
  });
  const names = GUESTS.map(({ name }) => name);
  if (positionals.some((name) => !names.includes(name))) {
    throw new Error(`the guests are: ${names.join(", ")}`);
  }
  const missing = PROGRAMS.filter((program) => Bun.which(program) === null);
  if (missing.length > 0) throw new Error(`no ${missing.join(", ")}: apt install ${PACKAGES}`);
  if (process.getuid?.() !== 0 || process.arch !== "x64") throw new Error("it needs root, on x64");

  mkdirSync(cache, { recursive: true });
  if (!values["no-build"]) {
    say("host", "building the packages...");
    await runProgram([process.execPath, "build/release/release.ts"]);
  }
  const waiting = GUESTS.filter(
    ({ name }) => positionals.length === 0 || positionals.includes(name),
  );
  const results: boolean[] = [];
  const lane = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const guest = { ...next, parameters: `${next.parameters} ${values.append}` };
      const own = values.script && { ...guest, script: resolve(values.script), after: undefined };
      results.push(await passes(own || guest, Boolean(own)));
    }
  };
  await Promise.all([lane(), lane()]);
  const failed = results.filter((hasPassed) => !hasPassed).length;
  say("host", `${results.length - failed} passed, ${failed} failed`);
  return failed === 0;
}

process.on("exit", () => {
  for (const qemu of running) qemu.kill("SIGKILL");
});
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(1));
try {
  process.exit((await main()) ? 0 : 1);
} catch (error) {
  process.stderr.write(`guests: ${error instanceof Error ? error.message : error}\n`);
  process.exit(1);
}
