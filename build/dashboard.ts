/** Bundles the dashboard's page into two compressed files, which `src/http/dashboard/` embeds. */
import { mkdirSync, renameSync, utimesSync, writeFileSync } from "node:fs";
import { extname, join } from "node:path";
import { root } from "./tools.ts";
import { modifiedAt, outputDirectory } from "./wasm.ts";

export const PAGE_FILES = ["build/out/dashboard.js.gz", "build/out/dashboard.css.gz"];

/** Builds them if a source is newer. */
export async function buildPage(): Promise<void> {
  const sources = [...new Bun.Glob("src/dashboard/**/*").scanSync(root)];
  const timesOf = (names: readonly string[]): number[] =>
    names.map((name) => modifiedAt(join(root, name)));
  const inputs = timesOf([...sources, "package-lock.json", "build/dashboard.ts"]);
  if (Math.min(...timesOf(PAGE_FILES)) > Math.max(...inputs)) return;

  const startedAt = new Date();
  const { outputs } = await Bun.build({
    entrypoints: [join(root, "src/dashboard/page/main.tsx")],
    target: "browser",
    minify: true,
    jsx: { runtime: "automatic", importSource: "preact", development: false },
  });
  mkdirSync(outputDirectory, { recursive: true });
  for (const output of outputs) {
    const path = join(outputDirectory, `dashboard${extname(output.path)}.gz`);
    const fresh = `${path}.${process.pid}.tmp`;
    writeFileSync(fresh, Bun.gzipSync(await output.arrayBuffer(), { level: 9 }));
    // Sources that were edited during the build count as newer.
    utimesSync(fresh, startedAt, startedAt);
    renameSync(fresh, path);
  }
}

if (import.meta.main) await buildPage();
