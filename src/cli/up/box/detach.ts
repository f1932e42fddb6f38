/** `atoll up --join --detach`: runs the same command in the background, and returns after its first round. */
import { closeSync, fstatSync, openSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { attempt, messageOf } from "../../../base/attempt.ts";
import { fail, type UpModules } from "../session.ts";
import { suggest } from "../suggestion.ts";
import { askBox } from "./control-socket.ts";
import { Executable } from "./executable.ts";
import { summaryOf } from "./output.ts";
import { BOX_LOG } from "./paths.ts";

const POLL_MS = 25;

export function withoutDetach(words: readonly string[]): string[] {
  const end = words.includes("--") ? words.indexOf("--") : words.length;
  return words.filter((word, at) => at > end || !/^(?:-d+|--detach)$/.test(word));
}

export async function detach(given: string, modules: UpModules): Promise<number> {
  const directory = resolve(given);
  const path = join(directory, BOX_LOG);
  let child: Bun.Subprocess;
  let offset: number;
  try {
    const log = openSync(path, "a");
    offset = fstatSync(log).size;
    const command = new Executable().command(withoutDetach(process.argv.slice(2)));
    child = Bun.spawn(command, {
      detached: true,
      stdio: ["ignore", log, log],
      argv0: process.argv0,
    });
    closeSync(log);
  } catch (error) {
    return fail(modules, `cannot start the box in the background: ${messageOf(error)}`);
  }
  while (child.exitCode === null && child.signalCode === null) {
    const reply = await askBox(directory);
    if ("state" in reply && reply.state.pid === child.pid && reply.state.phase === "running") {
      const { outlook, boxes, advice } = reply.state;
      const lines = [
        `The box runs in the background (process ${child.pid}).`,
        summaryOf(outlook, boxes),
        "",
        ...advice,
        `Log              ${path}`,
        `Show the boxes   ${suggest("status", given)}`,
        `Stop this one    ${suggest("down", given)}`,
      ];
      modules.write(`${lines.join("\n")}\n`);
      return 0;
    }
    await Bun.sleep(POLL_MS);
  }
  const output = attempt(() => readFileSync(path).subarray(offset).toString()) ?? "";
  (child.exitCode === 0 ? modules.write : modules.writeError)(output);
  return child.exitCode ?? fail(modules, `the box was killed by ${child.signalCode}`);
}
