/** Waits until a site reports a cause, and runs the commands that it advises. */
import { readKeeperInfo } from "../../../src/resp/keeper-info.ts";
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
