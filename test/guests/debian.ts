/** Makes kernels and disks from Debian's packages. Each is made once, and stays in build/out/guests. */
import { copyFileSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { runProgram } from "../../build/tools.ts";
import { outputDirectory } from "../../build/wasm.ts";

export type Architecture = "amd64" | "arm64";

export const cache = join(outputDirectory, "guests");
const MIRROR = "http://deb.debian.org/debian";
const MODULES = ["virtio_pci", "virtio_blk", "crc32c_generic", "ext4", "9pnet_virtio", "9p"];

/** Returns the path of a thing in the cache. Its name has a hash of the recipe, so a changed recipe makes it anew. */
async function cached(name: string, recipe: string[], make: (path: string) => Promise<unknown>) {
  const path = join(cache, `${Bun.hash.crc32(recipe.join(" ")).toString(16)}-${name}`);
  if (existsSync(path)) return path;
  process.stdout.write(`making ${name} from Debian's packages...\n`);
  const fresh = join(cache, `${process.pid}-${name}`);
  mkdirSync(cache, { recursive: true });
  await make(fresh);
  renameSync(fresh, path);
  return path;
}

function bootstrap(suite: string, options: string[], target: string): Promise<string> {
  return runProgram(["timeout", "900", "mmdebstrap", ...options, suite, target, MIRROR]);
}

/** Unpacking runs no program of the packages, so it works for any processor. */
function unpacked(architecture: Architecture, packages: string): string[] {
  return ["--variant=extract", `--architectures=${architecture}`, `--include=${packages}`];
}

/** Returns a folder with `vmlinuz`, `modules`, and an `initrd` that lacks only its `init`. */
export function kernel(suite: string, architecture: Architecture, name: string): Promise<string> {
  const options = unpacked(architecture, `busybox-static,linux-image-${name}`);
  return cached(`kernel-${suite}-${name}`, [...options, ...MODULES], async (path) => {
    const tree = join(path, "tree");
    mkdirSync(path);
    await bootstrap(suite, options, tree);
    const usr = existsSync(join(tree, "usr/lib/modules")) ? join(tree, "usr") : tree;
    const [version = ""] = readdirSync(join(usr, "lib/modules"));
    await Bun.$`depmod -b ${usr} ${version}`;
    const needed = await Bun.$`modprobe -d ${usr} -S ${version} -aD ${MODULES}`.text();
    mkdirSync(join(path, "initrd"));
    [...new Set(needed.match(/(?<=^insmod )\S+/gm))].forEach((file, index) => {
      copyFileSync(file, join(path, "initrd", `${100 + index}.module`));
    });
    renameSync(join(usr, "bin/busybox"), join(path, "initrd/busybox"));
    renameSync(join(usr, "lib/modules"), join(path, "modules"));
    renameSync(join(tree, `boot/vmlinuz-${version}`), join(path, "vmlinuz"));
    rmSync(tree, { recursive: true });
  });
}

function disk(name: string, options: string[]): Promise<string> {
  return cached(`${name}.ext4`, options, async (path) => {
    await bootstrap("trixie", options, `${path}.tree`);
    await runProgram(["mke2fs", "-q", "-t", "ext4", "-d", `${path}.tree`, path, "8G"]);
    rmSync(`${path}.tree`, { recursive: true });
  });
}

export function busyboxDisk(architecture: Architecture): Promise<string> {
  const packages = "base-files,busybox,openssl,redis-tools";
  return disk(`busybox-${architecture}`, unpacked(architecture, packages));
}

/** No image can be pulled, so the disk has the system before its additions as `/base.tar`. */
export function dockerDisk(): Promise<string> {
  return disk("docker", [
    "--variant=minbase",
    "--dpkgopt=path-exclude=/usr/share/locale/*",
    '--customize-hook=tar -C "$1" --one-file-system -cf "$1.tar" --exclude=./etc/apt/sources.list ' +
      "--exclude='./var/*/apt/*/*' --exclude='*.bin' --exclude=./usr/share/doc --exclude=gconv .",
    '--customize-hook=mv "$1.tar" "$1/base.tar"',
    '--customize-hook=chroot "$1" apt-get install -y --no-install-recommends ' +
      "systemd-sysv dbus kmod iproute2 docker.io docker-cli docker-compose docker-buildx redis-tools",
  ]);
}
