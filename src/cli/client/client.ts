/** `atoll cli`, also called `redis-cli` or `valkey-cli`: a client for the command line. */

import { toByteText } from "../../base/bytes/bytes.ts";
import { redisVersion } from "../../base/version.ts";
import { clientVariable, isTerminal } from "../../terminal/environment.ts";
import { byteArguments } from "./arguments.ts";
import { Conversation } from "./conversation.ts";
import { Exit } from "./exit.ts";
import { evaluateFile, runCommand, withInput } from "./one-command.ts";
import type { Options } from "./options.ts";
import { Output } from "./output.ts";
import { parseOptions } from "./parse-options.ts";
import { passwordPrompt, readPassword } from "./password.ts";
import type { LineSource } from "./read-eval.ts";
import { usage } from "./usage.ts";

/** Returns the exit code. `program` is the name for the help: `redis-cli`, `atoll cli`, `atoll cluster`. */
export async function cli(words: readonly string[], program = "redis-cli"): Promise<number> {
  const output = new Output();
  try {
    const texts = { help: usage(program), version: `redis-cli ${redisVersion}\n` };
    const options = parseOptions(byteArguments(words), output, texts, program === "atoll cluster");
    await completeLogin(options, output);
    const code = await run(options, output);
    output.flush();
    return code;
  } catch (error) {
    if (!(error instanceof Exit)) throw error;
    output.flush();
    return error.code;
  }
}

/** Takes the password from the secret, the environment or the terminal. */
export async function completeLogin(options: Options, output: Output): Promise<void> {
  if (!options.askPassword)
    Object.assign(options, options.tls.loginInsteadOf(options.user, options.password));
  const password = clientVariable("AUTH");
  if (password !== undefined) options.password ??= toByteText(password);
  if (options.askPassword) {
    const line = await readPassword(passwordPrompt, output);
    options.password =
      options.askPassword === "hex" ? Buffer.from(line, "hex").toString("latin1") : line;
  }
}

async function run(options: Options, output: Output): Promise<number> {
  if (options.cluster !== undefined) return runCluster(options, output);
  const conversation = new Conversation(options, output);
  const { mode, scriptPath, command } = options;
  if (mode !== undefined) return (await import("./modes/run.ts")).runMode(conversation, mode);
  if (scriptPath !== undefined) {
    return (await conversation.connect()) ? evaluateFile(conversation, scriptPath) : 1;
  }
  if (command.length > 0) {
    // After a refused password the command is sent nevertheless, to show the server's reply.
    await conversation.connect(true);
    return runCommand(conversation);
  }
  process.on("SIGINT", () => {
    if (!conversation.interrupt()) process.exit(1);
  });
  await conversation.connect();
  if (!isTerminal(0) || isPlainTerminal()) {
    return (await import("./read-eval.ts")).readAndRun(conversation, await plainLines(output));
  }
  return (await import("./terminal/interactive.ts")).interact(conversation);
}

async function runCluster(options: Options, output: Output): Promise<number> {
  const cluster = options.cluster!;
  cluster.args = await withInput(cluster.args, options, output);
  if (cluster.options.has("from-askpass")) {
    const prompt = "Please input import source node password: ";
    cluster.options.set("from-pass", await readPassword(prompt, output));
  }
  return (await import("../cluster/commands.ts")).runClusterCommand(options, output);
}

/** Returns true for terminals that cannot move the cursor, such as those in editors. */
function isPlainTerminal(): boolean {
  return ["dumb", "cons25", "emacs"].includes(process.env["TERM"] ?? "");
}

/** Lines that are not edited here. Only a terminal gets a prompt. */
async function plainLines(output: Output): Promise<LineSource> {
  const { PipedLines } = await import("./piped-lines.ts");
  const lines = new PipedLines((text) => output.printError(text));
  const hasPrompt = isTerminal(0);
  return {
    next: (prompt) => {
      if (hasPrompt) output.print(prompt);
      output.flush();
      return lines.next();
    },
  };
}
