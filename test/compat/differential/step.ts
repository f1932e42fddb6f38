/** One step of a differential run. Steps are plain data, so that they can be removed, printed, saved and sent again. */
export type Step =
  /** A command as an array of bulk strings. Each character is one byte (Latin-1). */
  | { readonly kind: "command"; readonly client: number; readonly args: readonly string[] }
  /** An inline command with exactly one reply. `args` are the words that the server reads. */
  | {
      readonly kind: "inline";
      readonly client: number;
      readonly line: string;
      readonly args: readonly string[];
    }
  /** A complete SCAN iteration in database `db`. The sets of returned keys are compared. */
  | { readonly kind: "scan"; readonly db: number; readonly options: readonly string[] }
  /** RANDOMKEY. Each server must return one of its keys. */
  | { readonly kind: "randomkey"; readonly db: number }
  /** DUMP in both servers, and RESTORE of each payload in the other one. */
  | { readonly kind: "dump"; readonly db: number; readonly key: string }
  /** DEBUG DIGEST of all data. */
  | { readonly kind: "digest" }
  /**
   * Counters of INFO since the reset. `hits`: includes keyspace hits and misses, which is possible only when they do
   * not depend on chance.
   */
  | { readonly kind: "counters"; readonly hits: boolean }
  | { readonly kind: "sleep"; readonly ms: number };

/** A step that is sent as it is. */
export type Sent = Extract<Step, { kind: "command" | "inline" }>;

/** Clients 0 and 1 send random commands. The observer is never inside MULTI. */
export const clientCount = 3;
export const observer = 2;

export function command(client: number, ...args: string[]): Step {
  return { kind: "command", client, args };
}

/** Returns the name of the command, or the kind of a step with more than one command. */
export function nameOfStep(step: Step | undefined): string {
  if (step === undefined) return "";
  return step.kind === "command" || step.kind === "inline" ? nameOf(step.args) : step.kind;
}

/** Returns the name of the command in lower case. */
export function nameOf(args: readonly string[]): string {
  return (args[0] ?? "").toLowerCase();
}

export function encodeStep(args: readonly string[]): Buffer {
  let text = `*${args.length}\r\n`;
  for (const arg of args) text += `$${arg.length}\r\n${arg}\r\n`;
  return Buffer.from(text, "latin1");
}

/** Returns the step as one line of text, with long arguments shortened. */
export function showStep(step: Step): string {
  switch (step.kind) {
    case "command":
      return `client ${step.client}: ${step.args.map((arg) => showText(arg)).join(" ")}`;
    case "inline":
      return `client ${step.client}, inline: ${showText(step.line)}`;
    case "scan":
      return `whole scan of database ${step.db}: SCAN ${step.options.map((arg) => showText(arg)).join(" ")}`;
    case "randomkey":
      return `RANDOMKEY in database ${step.db}`;
    case "dump":
      return `DUMP and RESTORE across of ${showText(step.key)} in database ${step.db}`;
    case "digest":
      return "DEBUG DIGEST";
    case "counters":
      return "INFO keyspace stats errorstats commandstats";
    case "sleep":
      return `wait ${step.ms} ms`;
  }
}

/** Returns Latin-1 text with escapes for characters that cannot be printed. */
export function showText(text: string, lengthMax = 120): string {
  const shown = text.length > lengthMax ? text.slice(0, lengthMax - 20) : text;
  const quoted = JSON.stringify(shown).replace(
    /[\u007f-\u00ff]/g,
    (letter) => `\\x${letter.charCodeAt(0).toString(16)}`,
  );
  return text.length > lengthMax ? `${quoted}... (${text.length} bytes)` : quoted;
}
