/** Import this file before running a server from the sources, which reads the engine and the page from build/out. */
import { buildPage } from "../../../build/dashboard.ts";
import { buildStale, serverModules } from "../../../build/wasm.ts";
import { buildQuality } from "../run/effort.ts";

if (!process.env["ATOLL_BINARY"])
  await Promise.all([buildStale(serverModules, buildQuality), buildPage()]);
