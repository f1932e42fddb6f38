import { printable } from "../../base/printable.ts";
import { type ReplyValue, verbatim } from "../../base/reply.ts";
import type { BareNode } from "../bare-node.ts";
import type { Section } from "../info/sections.ts";
import type { HostCall } from "./host-call.ts";

/** INFO [section ...]. Unknown names are ignored, as in Redis. */
export function info<Parts extends BareNode>(
  call: HostCall<Parts>,
  sections: readonly Section<Parts>[],
): ReplyValue {
  const words = new Set<string>();
  for (let at = 1; at < call.count; at++) words.add(call.word(at));
  return verbatim(infoText(call, chooseSections(sections, words)));
}

function chooseSections<Parts>(
  sections: readonly Section<Parts>[],
  words: ReadonlySet<string>,
): readonly Section<Parts>[] {
  const everything = words.has("everything") || words.has("all");
  const byDefault = words.size === 0 || words.has("default");
  return sections.filter(
    (section) =>
      (everything && !section.byNameOnly) ||
      (byDefault && section.byDefault) ||
      words.has(section.name),
  );
}

function infoText<Parts extends BareNode>(
  call: HostCall<Parts>,
  chosen: readonly Section<Parts>[],
): string {
  return chosen
    .map(({ title, lines }) => {
      const body = lines(call.node, call.nowMs).map((line) => `${printable(line)}\r\n`);
      return `# ${title}\r\n${body.join("")}`;
    })
    .join("\r\n");
}
