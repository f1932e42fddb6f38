/** The console view, which sends typed commands to the cluster as a whole, to one node, or to every node. */

import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { type CommandHelp, helpOfDocs } from "../../../commands/help.ts";
import { splitArguments } from "../../../config/quoting.ts";
import { type Fleet, nodeAt } from "../../../deployment/fleet.ts";
import { type SessionInfo, type Words, wholeFleet } from "../../protocol.ts";
import { call, command } from "../data/api.ts";
import { useLoaded, useSurroundings } from "../data/hooks.ts";
import { hrefOf, useRoute } from "../data/route.ts";
import { fromTyped } from "../data/text.ts";
import { NodeLink, NodeSelect } from "../parts/nodes.tsx";
import { Empty, type Option, ViewTitle } from "../parts/parts.tsx";
import { Question } from "../parts/question.tsx";
import { Dialogue, type Exchange, type Result } from "./dialogue.ts";
import { Prompt } from "./prompt.tsx";
import { warningOf } from "./warnings.ts";
import "./console.css";

/** They outlast a change of the view, but not the session. */
const dialogues = new WeakMap<SessionInfo, Dialogue>();

interface Place {
  /** In the view's address. */
  readonly key: string;
  readonly label: string;
  readonly targets: string | readonly string[];
  readonly note?: string;
}

const cluster: Place = {
  key: "cluster",
  label: "cluster",
  targets: wholeFleet,
  note: "Each command goes to the node that has its keys. For CLUSTER, CONFIG and INFO choose a node.",
};

/** The targets besides single nodes. */
function groupsOf({ kind, nodes }: Fleet): Option[] {
  const each: Option[] = nodes.length > 1 || kind === "cluster" ? [["each", "Each node"]] : [];
  return kind === "cluster" ? [[cluster.key, "The cluster"], ...each] : each;
}

function placeOf(fleet: Fleet, key: string): Place | undefined {
  const { kind, nodes } = fleet;
  if (key === cluster.key && kind === "cluster") return cluster;
  if (key === "each") return { key, label: "each node", targets: nodes.map((it) => it.address) };
  const node = nodeAt(fleet, key);
  return node && { key, label: node.label, targets: key };
}

export function ConsoleView(): JSX.Element {
  const { session, fleet } = useSurroundings();
  const dialogue = dialogues.get(session) ?? new Dialogue();
  dialogues.set(session, dialogue);
  const self = fleet.nodes.find(({ isSelf }) => isSelf)?.address ?? "";
  const key = useRoute().query.get("node") ?? (fleet.kind === "cluster" ? cluster.key : self);
  const place = placeOf(fleet, key);
  const choice = (
    <>
      <span class="muted" aria-hidden="true">
        Send to
      </span>
      <NodeSelect
        label="Send to"
        value={key}
        nodes={fleet.nodes}
        others={groupsOf(fleet)}
        onChange={(node) => location.assign(hrefOf("console", { node }))}
      />
    </>
  );
  return (
    <>
      <ViewTitle title="Console" note={place?.note} tools={choice} />
      {place === undefined ? (
        <div class="card">
          <Empty title="There is no such node.">Choose another one above.</Empty>
        </div>
      ) : (
        <Terminal dialogue={dialogue} place={place} />
      )}
    </>
  );
}

function Terminal({ dialogue, place }: { dialogue: Dialogue; place: Place }): JSX.Element {
  const { fleet } = useSurroundings();
  const { targets } = place;
  const self = fleet.nodes.find(({ isSelf }) => isSelf)?.address ?? wholeFleet;
  const source = nodeAt(fleet, place.key)?.address ?? self;
  const commands = useLoaded(source, () => loadHelp(source)).value ?? [];
  const [changes, setChanges] = useState(0);
  const redraw = (): void => setChanges((count) => count + 1);
  const [asked, setAsked] = useState<{ line: string; words: Words; warning: string }>();
  const log = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => log.current?.scrollTo(0, log.current.scrollHeight), [changes]);

  const prompt = dialogue.promptOf(typeof targets === "string" ? targets : "", place.label);
  const send = async (line: string, words: Words | undefined): Promise<void> => {
    const exchange = dialogue.begin(prompt, line, words ?? line.trim().split(/\s+/));
    redraw();
    exchange.results = words === undefined ? [openQuote] : await dialogue.send(targets, words);
    redraw();
  };
  const onLine = (line: string): void => {
    const words = splitArguments(fromTyped(line));
    const warning = words && warningOf(words);
    if (/^\s*clear\s*$/i.test(line)) {
      dialogue.exchanges = [];
      redraw();
    } else if (words !== undefined && warning !== undefined) setAsked({ line, words, warning });
    else if (words?.length !== 0) void send(line, words);
  };
  return (
    <div class="card console">
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls only what has the focus */}
      <div ref={log} class="console-log" role="log" aria-label="Replies" tabIndex={0}>
        {dialogue.exchanges.length === 0 && (
          <Empty title="Type a command, as in redis-cli.">
            It runs with your permissions. <code>clear</code> empties this window.
          </Empty>
        )}
        {dialogue.exchanges.map((exchange) => (
          <ExchangeLines key={exchange.id} exchange={exchange} />
        ))}
      </div>
      <Prompt
        prompt={prompt}
        commands={commands}
        typedLines={dialogue.typedLines}
        onLine={onLine}
      />
      {asked !== undefined && (
        <Question
          title={`Send this to ${place.key === "cluster" ? "the cluster" : place.label}?`}
          answer="Send"
          isDangerous
          onConfirm={async () => void send(asked.line, asked.words)}
          onClose={() => setAsked(undefined)}
        >
          <code>{asked.line}</code>
          <p>{asked.warning}</p>
        </Question>
      )}
    </div>
  );
}

const openQuote: Result = {
  text: "Nothing was sent: a quote is not closed, or a closing quote is not followed by a space.",
  isError: true,
};

async function loadHelp(target: string): Promise<CommandHelp[]> {
  const words = ["COMMAND", "DOCS"];
  const [isAllowed] = await call("may", [words]);
  return isAllowed ? helpOfDocs(await command({ target }, words)) : [];
}

function ExchangeLines({ exchange }: { exchange: Exchange }): JSX.Element {
  const { fleet } = useSurroundings();
  return (
    <div class="console-exchange">
      <pre>
        <span class="console-place">{exchange.prompt}</span> <strong>{exchange.typed}</strong>
      </pre>
      {exchange.results === undefined && <pre class="muted">Waiting for the reply…</pre>}
      {exchange.results?.map(({ node, text, isError, owner = null }) => (
        <div key={node} class="console-result">
          {node !== undefined && <NodeLink address={node} />}
          <pre class={isError ? "console-error" : ""}>{text}</pre>
          {node === undefined && nodeAt(fleet, owner) && (
            <a href={hrefOf("console", { node: "cluster" })}>Send to the cluster instead</a>
          )}
        </div>
      ))}
    </div>
  );
}
