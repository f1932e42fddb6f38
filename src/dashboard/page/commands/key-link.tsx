import type { JSX } from "preact";
import { nodeAt } from "../../site.ts";
import { useSurroundings } from "../data/hooks.ts";
import { hrefOf } from "../data/route.ts";
import { shown } from "../data/text.ts";

/** Leads to a key of this node in the view of keys. */
export function KeyLink(props: { name: string; database: number; node: string }): JSX.Element {
  const { name, database } = props;
  const href = hrefOf("keys", {
    group: nodeAt(useSurroundings().site, props.node)?.group ?? undefined,
    db: database === 0 ? undefined : `${database}`,
    key: shown(name.replaceAll("\\", "\\\\"), Infinity),
  });
  return (
    <a class="mono commands-key" href={href}>
      {shown(name, 100) || '""'}
    </a>
  );
}
