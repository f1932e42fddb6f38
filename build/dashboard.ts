/** Bundles the dashboard's page into two compressed files, which `src/http/dashboard/` embeds. */
import { writeFileSync } from "node:fs";
import { extname, join, resolve } from "node:path";
import { isCurrent, produce } from "./outputs.ts";
import { root } from "./tools.ts";

const PAGE_FILES = ["build/out/dashboard.js.gz", "build/out/dashboard.css.gz"];

/** Builds the files, unless they are current. */
export async function buildPage(): Promise<void> {
  const outputs = PAGE_FILES.map((name) => join(root, name));
  if (outputs.every((output) => isCurrent(output))) return;
  await produce({ outputs, script: import.meta.path, make: bundle });
}

async function bundle(temporary: (output: string) => string): Promise<string[]> {
  const { outputs, metafile } = await Bun.build({
    entrypoints: [join(root, "src/dashboard/page/main.tsx")],
    target: "browser",
    minify: true,
    jsx: { runtime: "automatic", importSource: "preact", development: false },
    metafile: true,
  });
  if (metafile === undefined) throw new Error("the bundler did not list the inputs of the page");
  for (const output of outputs) {
    const path = join(root, `build/out/dashboard${extname(output.path)}.gz`);
    writeFileSync(temporary(path), Bun.gzipSync(await output.arrayBuffer(), { level: 9 }));
  }
  const sources = Object.keys(metafile.inputs).map((path) => resolve(path));
  // The bundler reads its settings from these files, but does not list them.
  return [...sources, "tsconfig.json", "src/dashboard/page/tsconfig.json"];
}

if (import.meta.main) await buildPage();
