/**
 * The systems for which Atoll can be built. The runtimes of other systems are packages of the @oven scope. They are
 * fetched with npm, so its registry, proxy and cache settings apply, and checked against the hashes below.
 */
import { chmodSync, existsSync, linkSync, mkdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { outputDirectory } from "./wasm.ts";

export type Target = "linux-x64" | "linux-arm64" | "linux-x64-musl" | "linux-arm64-musl";

/** The runtime's version. The hashes below are for this version: change them together. */
export const RUNTIME_VERSION = "1.5.0";

interface Runtime {
  /** The package's name without its scope. */
  readonly name: string;
  /** Subresource integrity of the package's archive, as in package-lock.json. */
  readonly integrity: string;
}

export const RUNTIMES: Record<Target, Runtime> = {
  "linux-x64": {
    name: "bun-linux-x64",
    integrity:
      "sha512-D42dKQKqEJGGJ7ECSHkF8BV2M/nTP6ZJPr1p1ph3LHo79R4WPicLRDewd9O7yLRnExExNmr033YebWE8INHAPg==",
  },
  "linux-arm64": {
    name: "bun-linux-aarch64",
    integrity:
      "sha512-2wuCl4uzDRyEcce91YcO/znzgCJPHNQ4tWp8tA24hreFW0jVlOwochNZ4ikPQ7rLFuh13ZpnWj766m3JcrVYhQ==",
  },
  "linux-x64-musl": {
    name: "bun-linux-x64-musl",
    integrity:
      "sha512-GMoAjsyAqgmE/8oOvyzs836TnfCbdzm3lH1ydY8W3SfttCw8WyfgrN/NSGep9umWH9wNYsjxHNv/IBXpDgTarA==",
  },
  "linux-arm64-musl": {
    name: "bun-linux-aarch64-musl",
    integrity:
      "sha512-uHMFw7IYa4SdOzGx2VOspHzhfnokhjDzijTBIXmLDLMlhruztINa8fPrglLXcO+NW72EczF1u/Uh6mFKs+tizQ==",
  },
};

export const TARGETS = Object.keys(RUNTIMES) as Target[];

/**
 * Returns the target with this name, or undefined. One runtime serves all x64 processors, so the suffix `-baseline`
 * names the same target.
 */
export function targetNamed(name: string): Target | undefined {
  return TARGETS.find(
    (each) => name === each || (name === `${each}-baseline` && each.includes("x64")),
  );
}

/** Makes `build/out/atoll-<name>` a link to its target's executable, for each name that is not the target's own. */
export function linkOtherNames(names: readonly string[]): void {
  for (const name of names) {
    const target = targetNamed(name);
    if (target === undefined || target === name) continue;
    const link = join(outputDirectory, `atoll-${name}`);
    rmSync(link, { force: true });
    linkSync(join(outputDirectory, `atoll-${target}`), link);
  }
}

/** Returns the target of the Bun that runs this script. */
export function hostTarget(): Target {
  const arch = process.arch === "arm64" ? "arm64" : "x64";
  return existsSync("/etc/alpine-release") ? `linux-${arch}-musl` : `linux-${arch}`;
}

/** Returns the path of the target's Bun program. Fetches it if it is not in build/out/runtimes. */
export async function fetchRuntime(target: Target, say: (line: string) => void): Promise<string> {
  if (Bun.version !== RUNTIME_VERSION) {
    throw new Error(`build/targets.ts pins Bun ${RUNTIME_VERSION}, but this is ${Bun.version}`);
  }
  const { name, integrity } = RUNTIMES[target];
  const directory = join(outputDirectory, "runtimes", `${name}-${RUNTIME_VERSION}`);
  const program = join(directory, "package", "bin", "bun");
  if (existsSync(program)) return program;

  say(`fetching the runtime @oven/${name}@${RUNTIME_VERSION} (some 50 MB)...`);
  const fresh = `${directory}.${process.pid}.tmp`;
  rmSync(fresh, { recursive: true, force: true });
  mkdirSync(fresh, { recursive: true });
  try {
    const archive = await pack(`@oven/${name}@${RUNTIME_VERSION}`, fresh);
    const hash = new Bun.CryptoHasher("sha512").update(archive).digest("base64");
    if (`sha512-${hash}` !== integrity) {
      throw new Error(`@oven/${name}@${RUNTIME_VERSION} is not what build/targets.ts pins`);
    }
    await new Bun.Archive(archive).extract(fresh);
    chmodSync(join(fresh, "package", "bin", "bun"), 0o755);
    rmSync(directory, { recursive: true, force: true });
    renameSync(fresh, directory);
  } finally {
    rmSync(fresh, { recursive: true, force: true });
  }
  return program;
}

/** Downloads a package's archive into `directory` and returns its bytes. */
async function pack(specification: string, directory: string): Promise<Uint8Array<ArrayBuffer>> {
  const child = Bun.spawn(
    ["npm", "pack", specification, "--pack-destination", directory, "--loglevel=error"],
    { stdin: "ignore", stdout: "pipe", stderr: "pipe" },
  );
  const [, errors, status] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
    child.exited,
  ]);
  if (status !== 0) throw new Error(`npm pack ${specification} failed:\n${errors.trim()}`);
  const [file] = [...new Bun.Glob("*.tgz").scanSync(directory)];
  if (file === undefined) throw new Error(`npm pack ${specification} left no archive`);
  return new Uint8Array(await Bun.file(join(directory, file)).arrayBuffer());
}
