/** Waits until a site reports a cause, and runs the commands that it advises. */
import { readKeeperInfo } from "../../../src/resp/keeper-info.ts";
import { pace } from "../run/time.ts";
import { until } from "../servers/server.ts";
import type { BoxNode, TestBox } from "./site-box.ts";

/** Returns the output of `atoll status` on the node's box. It polls the node, which is much cheaper than that command. */
export async function untilCause(node: BoxNode, code: string): Promise<string> {
  const hasCause = async () => {
    const info = String(await node.must("INFO", "cluster").catch(() => ""));
    return readKeeperInfo(info)?.health?.causes.some((cause) => cause.code === code) === true;
  };
  await until(hasCause, 60_000, () => `the cause ${code}\n${node.history}`);
  return (await node.box.run("status")).text;
}

/** Runs a command that begins with `atoll`, and returns its output. `atoll cli` gets the password, as the status says. */
export function follow(box: TestBox, command: string, ...more: string[]): Promise<string> {
  const [, tool, ...words] = command.split(" ");
  const login = tool === "cli" ? ["-a", box.password] : [];
  return box.must(tool, ...login, ...words, ...more);
}

/** Repeats a command until its output matches. On a busy machine, a box can refuse it because another answers late. */
export async function untilOutput(box: TestBox, words: string[], isWanted) {
  let result = { code: -1, text: "" };
  const isDone = async () => {
    result = await box.run(...words);
    return isWanted(result) || pace(1000).then(() => false);
  };
  await until(isDone, 120_000, () => `atoll ${words.join(" ")}: ${result.text}\n${box.history}`);
  return result;
}

/** Repeats a command until it succeeds, and returns its output. */
export async function untilAccepted(box: TestBox, ...words: string[]): Promise<string> {
  return (await untilOutput(box, words, ({ code }) => code === 0)).text;
}
