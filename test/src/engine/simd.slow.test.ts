/** An emulated processor without SIMD. */
import { standIn } from "../../support/run/needs.ts";
import { requireTool, testWithTools } from "../../support/servers/oracle.ts";
import { serveAndCheck } from "./serve-and-check.ts";

const name = "server and tools work on an Atom, which has no AVX";

if (process.arch === "x64") {
  testWithTools(
    ["qemu-x86_64-static"],
    name,
    () => serveAndCheck({ wrapper: [requireTool("qemu-x86_64-static"), "-cpu", "Denverton"] }),
    180_000,
  );
} else standIn(name, "needs x64");
