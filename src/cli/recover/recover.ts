/** `atoll recover`: reads the arguments, finds the site or the cluster, and runs a session with the real terminal. */

import { isatty } from "node:tty";
import { messageOf } from "../../base/attempt.ts";
import { type CommandTable, flag, text } from "../../base/tools/option-rows.ts";
import { isDamaged } from "../../box/folder.ts";
import { readTraces } from "../../box/former.ts";
import { holdsBox } from "../../box/paths.ts";
import { suggest } from "../../supervisor/texts.ts";
import { writeText } from "../../terminal/visible.ts";
import { readLine } from "../client/input.ts";
import { parseAddress } from "../cluster/manager/addresses.ts";
import { type LoginValues, loginOptions, readLogin } from "../shared/login-options.ts";
import { readArguments } from "../shared/option-table.ts";
import { reportError } from "../shared/report-error.ts";
import { directoryOption, readDirectoryCommand } from "../up/command.ts";
import { findLayout } from "../up/layout.ts";
import { newProgress } from "../up/requests.ts";
import { Observer } from "./observer.ts";
import { perform } from "./perform.ts";
import { RecoverySession, type SessionOptions } from "./session.ts";
import { type Target, targetAt, targetIn } from "./target.ts";

export const recoverTable = {
  name: "recover",
  usage: ["[--dir PATH | HOST:PORT] [--dry-run] [--yes] [--alone] [--keep HOST:PORT]"],
  about: `Brings back a site or a cluster that is down. It says what is wrong, and first names the way that
loses nothing. Then it shows which data it would give up, asks, and performs the steps. It also lets
you choose between copies that differ. An interrupted run can be repeated.

For a site, run it on a box, without an address. For another cluster, name any node that runs.`,
  options: {
    "dry-run": flag("show the loss and the steps, but change nothing"),
    yes: flag("accept the loss without asking; required when not run in a terminal"),
    alone: flag("on the last box of a site: continue as a site of one box"),
    keep: text(
      "HOST:PORT",
      "the node whose version stays; in an outage, one for each shard, with commas",
    ),
    ...directoryOption,
    ...loginOptions,
  },
  notes:
    "The exit code is 0 for healthy, 2 for at risk, and 1 for down or if the command has failed.",
  wordsMax: 1,
} satisfies CommandTable;

/** Returns the exit code. */
export async function recover(argv: readonly string[]): Promise<number> {
  const command = readArguments(recoverTable, argv);
  if (typeof command === "number") return command;
  const { values, words, given } = command;
  const options = { isDryRun: values["dry-run"], isConfirmed: values.yes, keep: values.keep };
  try {
    if (options.isDryRun && options.isConfirmed)
      throw new Error("--dry-run changes nothing, so it cannot be used with --yes");
    if (words[0] !== undefined) {
      if (values.alone)
        throw new Error("--alone is for a site; run it on the last box, without HOST:PORT");
      if (given.has("dir")) throw new Error("give either --dir or HOST:PORT, not both");
      return await run(await nodeTarget(words[0], values), options);
    }
    const unused = [...given].find((name) => name in loginOptions);
    if (unused !== undefined)
      throw new Error(`--${unused} needs HOST:PORT; on a box, the command logs in by itself`);
    const local = readDirectoryCommand(recoverTable, argv);
    return typeof local === "number"
      ? local
      : await run(boxTarget(local.directory), options, values.alone);
  } catch (error) {
    return reportError("recover", messageOf(error));
  }
}

async function nodeTarget(word: string, values: LoginValues): Promise<Target> {
  const address = parseAddress(word);
  if (address === undefined) throw new Error(`"${word}" is not the HOST:PORT of a node`);
  return targetAt(address, await readLogin(values));
}

function boxTarget(directory: string): Target {
  if (findLayout(directory) !== undefined)
    throw new Error(
      `${directory} was created by atoll up without --join, which repairs its own nodes. If it is stopped, ` +
        `start it with ${suggest("up", directory)}. If it stays down, give atoll recover the HOST:PORT of a node`,
    );
  if (!holdsBox(directory))
    throw new Error(`there is no box in ${directory}; give --dir or HOST:PORT`);
  const traces = isDamaged(directory) ? readTraces(directory) : undefined;
  if (traces !== undefined)
    throw new Error(
      `the atoll-box.json in ${directory} is damaged. A running box writes it again within seconds, ` +
        `from its memory or as soon as another box of its site answers. ${traces.rescue}`,
    );
  return targetIn(directory);
}

function run(target: Target, options: SessionOptions, wantsAlone = false): Promise<number> {
  const observer = new Observer(target, wantsAlone);
  const progress = newProgress();
  const session = new RecoverySession(options, {
    poll: () => observer.poll(),
    perform: (step, situation) => perform(target, step, situation),
    ask: isatty(0) ? ask : undefined,
    print: (lines) => progress.print(lines),
    showProgress: (line) => progress.show(line),
    sleep: (ms) => Bun.sleep(ms),
    nowMs: () => performance.now(),
  });
  return session.run().finally(() => progress.clear());
}

async function ask(question: string): Promise<string> {
  writeText(1, question);
  return (await readLine()).trim();
}
