/**
 * The confirmation dialog that precedes each change. It says what will happen, and stays open to show the error if the
 * change fails.
 */

import type { ComponentChildren, JSX } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { messageOf } from "../../../base/attempt.ts";
import { Notice } from "./parts.tsx";

interface QuestionProps {
  readonly title: string;
  /** The text of the button, which names the deed. */
  readonly answer: string;
  readonly isDangerous?: boolean;
  /** True while something forbids the deed; the content says what. */
  readonly isBlocked?: boolean;
  readonly onConfirm: () => Promise<unknown>;
  /** Called after Cancel, Escape or a change of the address, and when `onConfirm` has succeeded. */
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

export function Question(props: QuestionProps): JSX.Element {
  const id = useId();
  const dialog = useRef<HTMLDialogElement>(null);
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<string>();
  const close = (): void => dialog.current?.close();
  useLayoutEffect(() => {
    dialog.current?.showModal();
    // The browser's Back button works behind it, and leads to another key or node.
    addEventListener("hashchange", close);
    return () => removeEventListener("hashchange", close);
  }, []);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (isBusy || props.isBlocked) return;
    setBusy(true);
    setError(undefined);
    try {
      await props.onConfirm();
      // The browser then returns the focus to the button that has opened it.
      close();
    } catch (reason) {
      setError(messageOf(reason));
      setBusy(false);
    }
  };
  return (
    <dialog
      ref={dialog}
      aria-labelledby={id}
      onClose={props.onClose}
      onCancel={(event) => isBusy && event.preventDefault()}
    >
      <form onSubmit={submit}>
        <h2 id={id}>{props.title}</h2>
        {props.children}
        {error !== undefined && <Notice>{error}</Notice>}
        <div class="tools answers">
          {/* What is on its way cannot be called back. */}
          <button type="button" disabled={isBusy} onClick={close}>
            Cancel
          </button>
          <button
            type="submit"
            class={props.isDangerous ? "dangerous" : "main"}
            disabled={props.isBlocked ?? false}
            aria-busy={isBusy}
          >
            {props.answer}
          </button>
        </div>
      </form>
    </dialog>
  );
}
