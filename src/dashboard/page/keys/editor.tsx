/** The form that the key browser opens for every change that needs input from the user. */

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useId, useRef, useState } from "preact/hooks";
import { messageOf } from "../../../base/attempt.ts";
import type { Words } from "../../protocol.ts";
import { Question } from "../parts/question.tsx";
import { bytesIn, type Draft, draftOf } from "./draft.ts";
import type { Input } from "./kinds.ts";

export interface Form {
  readonly title: string;
  readonly answer: string;
  readonly isDangerous?: boolean;
  readonly text?: ComponentChildren;
  /** A function lets some inputs depend on others. */
  readonly inputs?: readonly Input[] | ((drafts: Drafts) => readonly Input[]);
  /** Default: the presets. The last one gets the focus. */
  readonly values?: Words;
  save(values: Words): Promise<void>;
}

/** By label. */
type Drafts = Readonly<Record<string, Draft | undefined>>;

/** Numbers the further rounds of the inputs that repeat. */
function repeated(inputs: readonly Input[], roundCount: number): Input[] {
  const pair = inputs.filter(({ repeats }) => repeats);
  const further = Array.from({ length: roundCount }, (_, round) =>
    pair.map((input) => ({ ...input, label: `${input.label} ${round + 2}` })),
  );
  return [...inputs, ...further.flat()];
}

export function Editor({ form, onClose }: { form: Form; onClose: () => void }): JSX.Element {
  const [drafts, setDrafts] = useState<Drafts>({});
  const [roundCount, setRoundCount] = useState(0);
  const given = typeof form.inputs === "function" ? form.inputs(drafts) : (form.inputs ?? []);
  const inputs = repeated(given, roundCount);
  const firstDrafts = useRef<Record<string, Draft>>({}).current;
  const draftAt = (input: Input, at: number): Draft => {
    firstDrafts[input.label] ??= draftOf(input, form.values?.[at] ?? input.preset ?? "");
    return drafts[input.label] ?? firstDrafts[input.label]!;
  };
  const save = async (): Promise<void> =>
    form.save(inputs.map((input, at) => bytesIn(input, draftAt(input, at))));
  const { title, answer, isDangerous = false } = form;
  return (
    <Question
      title={title}
      answer={answer}
      isDangerous={isDangerous}
      onClose={onClose}
      onConfirm={save}
    >
      {form.text && <p>{form.text}</p>}
      {inputs.map((input, at) => (
        <Field
          key={input.label}
          input={input}
          hasFocus={at === (form.values?.length ?? 1) - 1}
          draft={draftAt(input, at)}
          onChange={(draft) => setDrafts((old) => ({ ...old, [input.label]: draft }))}
        />
      ))}
      {given.some(({ repeats }) => repeats) && (
        <div class="tools">
          <button type="button" onClick={() => setRoundCount(roundCount + 1)}>
            Add another field
          </button>
          {roundCount > 0 && (
            <button type="button" onClick={() => setRoundCount(roundCount - 1)}>
              Remove last field
            </button>
          )}
        </div>
      )}
    </Question>
  );
}

function Field(props: {
  input: Input;
  hasFocus: boolean;
  draft: Draft;
  onChange: (draft: Draft) => void;
}): JSX.Element {
  const { input, draft, onChange } = props;
  const id = useId();
  const [problem, setProblem] = useState<string>();
  useEffect(() => setProblem(undefined), [draft]);
  const toggle = (): void => {
    try {
      const other = draftOf(input, bytesIn(input, draft), !draft.isEscaped);
      if (other.isEscaped !== draft.isEscaped) onChange(other);
      else setProblem("Some of these bytes can only be written as escapes.");
    } catch (error) {
      setProblem(messageOf(error));
    }
  };
  const hint =
    problem ?? (draft.isEscaped ? "Write any byte as \\xff, and a backslash as \\\\." : input.hint);
  const shared = {
    id,
    value: draft.text,
    autofocus: props.hasFocus,
    "aria-describedby": hint && `${id}-hint`,
    onInput: ({ currentTarget }: { currentTarget: { value: string } }) =>
      onChange({ ...draft, text: currentTarget.value }),
  };
  const typed = { ...shared, class: "mono", spellcheck: false, autocapitalize: "off" } as const;
  return (
    <div class={`keys-field keys-${input.form}-field`}>
      <label for={id}>{input.label}</label>
      {input.choices ? (
        <select {...shared}>
          {input.choices.map((choice) => (
            <option key={choice}>{choice}</option>
          ))}
        </select>
      ) : input.form === "value" ? (
        <textarea
          {...typed}
          rows={Math.min(14, 2 + draft.text.split("\n", 14).length + (draft.text.length >> 6))}
        />
      ) : (
        <input {...typed} autocomplete="off" />
      )}
      {input.form !== "word" && (
        <button type="button" class="quiet" aria-pressed={draft.isEscaped} onClick={toggle}>
          Escapes
        </button>
      )}
      {hint && (
        <small id={`${id}-hint`} class="muted" aria-live="polite">
          {hint}
        </small>
      )}
    </div>
  );
}
