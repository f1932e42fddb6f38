/** The console's input field, with command completion, syntax hints and history. */
import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { type CommandHelp, completionsOf, findCommand } from "../../../commands/help.ts";

const offersMax = 8;

interface PromptProps {
  readonly prompt: string;
  readonly commands: readonly CommandHelp[];
  readonly typedLines: readonly string[];
  readonly onLine: (line: string) => void;
}

export function Prompt({ prompt, commands, typedLines, onLine }: PromptProps): JSX.Element {
  const input = useRef<HTMLInputElement>(null);
  const [line, setLine] = useState("");
  const [isOffering, setOffering] = useState(false);
  const [chosen, setChosen] = useState(-1);
  /** How many lines back the arrow keys are, and what was typed before that. */
  const past = useRef({ steps: 0, draft: "" });
  useLayoutEffect(() => input.current?.focus({ preventScroll: true }), []);

  const offers = isOffering && line.trim() !== "" ? offersFor(line, commands) : [];
  const show = (text: string, offering: boolean): void => {
    // The next key may come before the next rendering.
    if (input.current !== null && input.current.value !== text) input.current.value = text;
    setLine(text);
    setOffering(offering);
    setChosen(-1);
  };
  const accept = (offer: string): void => {
    show(`${offer} `, true);
    input.current?.focus();
  };
  const move = (by: 1 | -1): void => {
    if (offers.length > 0) {
      setChosen(
        chosen < 0 && by < 0 ? offers.length - 1 : (chosen + by + offers.length) % offers.length,
      );
      return;
    }
    const steps = Math.max(0, Math.min(typedLines.length, past.current.steps - by));
    const draft = past.current.steps === 0 ? line : past.current.draft;
    past.current = { steps, draft };
    show(steps === 0 ? draft : typedLines.at(-steps)!, false);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const { key } = event;
    const offer = offers[key === "Tab" && !event.shiftKey ? Math.max(0, chosen) : chosen];
    if (key === "ArrowUp" || key === "ArrowDown") move(key === "ArrowUp" ? -1 : 1);
    else if (key === "Escape") show(line, false);
    else if ((key === "Tab" || key === "Enter") && offer !== undefined) accept(offer);
    else return;
    event.preventDefault();
  };
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    const typed = input.current?.value ?? "";
    past.current.steps = 0;
    show("", false);
    onLine(typed);
  };
  const help = findCommand(line.trim().split(/\s+/, 2), commands);
  return (
    <form class="console-prompt" onSubmit={onSubmit}>
      <div id="console-offers" role="listbox" aria-label="Commands" hidden={offers.length === 0}>
        {offers.map((offer, at) => (
          <div
            key={offer}
            id={`console-offer-${at}`}
            role="option"
            tabIndex={-1}
            aria-selected={at === chosen}
            onPointerDown={(event) => {
              // The input keeps the focus.
              event.preventDefault();
              accept(offer);
            }}
          >
            <code>{offer}</code>
            <span class="muted">{commands.find(({ name }) => name === offer)?.summary}</span>
          </div>
        ))}
      </div>
      <div class="console-input">
        <code class="console-place">{prompt}</code>
        <input
          ref={input}
          class="mono"
          role="combobox"
          aria-label="Command"
          aria-autocomplete="list"
          aria-controls="console-offers"
          aria-expanded={offers.length > 0}
          aria-activedescendant={chosen < 0 ? undefined : `console-offer-${chosen}`}
          aria-describedby="console-syntax"
          autocomplete="off"
          autocapitalize="none"
          autocorrect="off"
          spellcheck={false}
          onInput={({ currentTarget }) => show(currentTarget.value, true)}
          onKeyDown={onKeyDown}
          onBlur={() => setOffering(false)}
        />
        <button type="submit" class="main">
          Run
        </button>
      </div>
      <p id="console-syntax" class="muted">
        {help === undefined ? (
          "Tab completes a command. The arrow keys bring back earlier ones."
        ) : (
          <>
            <code>
              {help.name} {help.syntax}
            </code>{" "}
            {help.summary}
          </>
        )}
      </p>
    </form>
  );
}

/** Subcommands are offered once their command is complete. */
function offersFor(line: string, commands: readonly CommandHelp[]): string[] {
  if (/^help\s/i.test(line)) return [];
  const hasBlank = line.includes(" ");
  return completionsOf(line, commands)
    .filter((name) => name.includes(" ") === hasBlank)
    .slice(0, offersMax);
}
