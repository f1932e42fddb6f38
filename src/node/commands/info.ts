import { type ReplyValue, verbatim } from "../../base/redis/reply.ts";
import type { BareNode } from "../bare-node.ts";
import type { Section } from "../info/sections.ts";
import type { HostCall } from "./host-call.ts";

/** INFO [section ...]. Unknown names are ignored, as in Redis. */
export function info<Parts extends BareNode>(
  call: HostCall<Parts>,
  sections: readonly Section<Parts>[],
): ReplyValue {
  const words: string[] = [];
  for (let at = 1; at < call.count; at++) words.push(call.word(at));
  const everything = words.includes("everything") || words.includes("all");
  const byDefault = words.length === 0 || words.includes("default");
  let text = "";
  for (const section of sections) {
    const isChosen =
      (everything && !section.byNameOnly) ||
      (byDefault && section.byDefault) ||
      words.includes(section.name);
    if (!isChosen) continue;
    const lines = section.text(call.node, call.nowMs, call.client);
    if (lines === "" && section.isOptional) continue;
    if (text !== "") text += "\r\n";
    text += `# ${section.title}\r\n${lines}`;
  }
  return verbatim(text);
}
