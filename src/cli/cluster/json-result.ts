/**
 * `--json` for cluster commands: prints the result as one JSON object on standard output. The human-readable messages
 * go to standard error.
 */
import { fromByteText, toByteText } from "../../base/bytes/bytes.ts";
import type { Reply } from "../../resp/reply.ts";
import { describeAsJson } from "./backup/backup.ts";
import type { ClusterManager } from "./manager/manager.ts";

export function jsonResult(manager: ClusterManager, isOk: boolean): string {
  const { nodes, messages, replies } = manager;
  const textsOf = (wanted: string): string[] =>
    messages.filter(({ level }) => level === wanted).map(({ text }) => fromByteText(text).trim());
  const result = {
    ok: isOk,
    errors: textsOf("error"),
    warnings: textsOf("warning"),
    nodes: nodes.map((node) => ({
      ...(JSON.parse(describeAsJson(node, 0)) as object),
      ...(node.keyCount === undefined ? {} : { keys: node.keyCount }),
    })),
    ...(replies.size === 0
      ? {}
      : {
          replies: Object.fromEntries([...replies].map(([key, reply]) => [key, jsonValue(reply)])),
        }),
  };
  return `${toByteText(JSON.stringify(result))}\n`;
}

function jsonValue(reply: Reply | undefined): unknown {
  if (reply === undefined) return { error: "no reply" };
  const { type, text, items } = reply;
  switch (type) {
    case "error":
      return { error: fromByteText(text) };
    case "nil":
      return null;
    case "bool":
      return text === "true";
    case "integer":
    case "double":
      return Number(text);
    case "map": {
      const keys = items.filter((_, index) => index % 2 === 0);
      return Object.fromEntries(
        keys.map((key, index) => [fromByteText(key.text), jsonValue(items[2 * index + 1])]),
      );
    }
    case "array":
    case "set":
    case "push":
      return items.map(jsonValue);
    default:
      return fromByteText(text);
  }
}
