/** An emulated processor without SIMD. */
import { requireTool, testWithTools } from "../../support/oracle.ts";
import { serveAndCheck } from "./serve-and-check.ts";

if (process.arch === "x64") {
  testWithTools(
    ["qemu-x86_64-static"],
    "server and tools work on an Atom, which has no AVX",
    () => serveAndCheck({ wrapper: [requireTool("qemu-x86_64-static"), "-cpu", "Denverton"] }),
    180_000,
  );
}
