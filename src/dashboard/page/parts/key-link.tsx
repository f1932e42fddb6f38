import type { JSX } from "preact";
import { nodeAt } from "../../../deployment/fleet.ts";
import { useSurroundings } from "../data/hooks.ts";
import { shown } from "../data/text.ts";
import { hrefTo } from "../keys/address.ts";

/** A link that opens a key of the given node in the key browser. */
export function KeyLink(props: { name: string; database: number; node: string }): JSX.Element {
  const { name, database } = props;
  const group = nodeAt(useSurroundings().fleet, props.node)?.group ?? undefined;
  const href = hrefTo({ group, database, pattern: "", type: "", key: name, find: "" });
  return (
    <a class="mono key-link" href={href}>
      {shown(name, 100) || '""'}
    </a>
  );
}
