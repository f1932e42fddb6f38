/** Divides a large JSON document that is stored as text. */
import { latin1 } from "../../base/bytes/bytes.ts";
import { lengthBytes, ModuleItem } from "../rdb/format.ts";
import type { RdbInput } from "../rdb/input.ts";
import { type JsonStep, jsonSteps } from "./json-steps.ts";
import { expectItem } from "./module-items.ts";
import { PART_BYTES, type Part, restoreModuleValue, type Splitter } from "./splitter.ts";

const IDENTITY_BYTES = 9;

export const jsonSplitter: Splitter = {
  isCopiedToGrow: true,
  isSentWhole: ({ isAtoll }) => !isAtoll,

  *parts({ input }) {
    const identity = Buffer.from(input.bytes(IDENTITY_BYTES));
    // The allocator rounds up the size of each document, so many steps are measured together.
    let texts: string[] = [];
    let length = 0;
    for (const step of stepsOf(input)) {
      const text = textOf(step);
      texts.push(text);
      length += text.length;
      if (length < PART_BYTES) continue;
      yield documentOf(identity, `[${texts.join()}]`);
      texts = [];
      length = 0;
    }
    yield documentOf(identity, `[${texts.join()}]`);
  },

  *write(value, output, recipient) {
    const { input } = value;
    const identity = Buffer.from(input.bytes(IDENTITY_BYTES));
    if (!recipient.isAtoll) {
      // Other servers read some names in paths differently, so they get the document whole. The checks try a small one.
      recipient.payloadOf(documentOf(identity, "0"));
      return yield* restoreModuleValue(input, [value], output, recipient.engine);
    }
    for (const step of stepsOf(input)) {
      if ("text" in step)
        yield* output.command(
          step.kind === "root" ? "JSON.SET" : "JSON.STRAPPEND",
          step.path,
          step.text,
        );
      else if (step.kind === "elements")
        yield* output.command(
          "JSON.ARRAPPEND",
          step.path,
          ...step.children.map(({ text }) => text),
        );
      else
        for (const { name, text } of step.children)
          yield* output.command("JSON.SET", `${step.path}[${name}]`, text);
    }
  },
};

function stepsOf(input: RdbInput): Iterable<JsonStep> {
  return jsonSteps(expectItem(input, ModuleItem.String).enterString());
}

/** Returns the names and values of a step as elements of an array, in which they need the same memory. */
function textOf(step: JsonStep): string {
  if ("text" in step) return step.text;
  return step.children.map(({ name, text }) => (name === "" ? text : `${name},${text}`)).join();
}

function documentOf(identity: Uint8Array, text: string): Part {
  return [
    identity,
    Uint8Array.of(ModuleItem.String),
    lengthBytes(text.length),
    latin1(text),
    Uint8Array.of(ModuleItem.End),
  ];
}
