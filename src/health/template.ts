/**
 * The templates from which the sentences about causes and remedies are made. `{name}` stands for a value, and a command
 * or setting for the operator stands between backticks.
 */

type NamesIn<Template> = Template extends `${string}{${infer Name}}${infer Rest}`
  ? Name | NamesIn<Rest>
  : never;

export type Values = Readonly<Record<string, string | number>>;

/** The values that a template needs. */
export type ValuesOf<Template> = Readonly<Record<NamesIn<Template>, string | number>>;

const placeholder = /\{(\w+)\}/g;

/** Values are inserted as they are, even if they look like placeholders themselves. */
export function fill(template: string, values: Values): string {
  return template.replace(placeholder, (_, name: string) => String(values[name] ?? ""));
}

export function namesIn(template: string): string[] {
  return [...template.matchAll(placeholder)].map(([, name = ""]) => name);
}

/** Returns the parts of a template that stand between backticks. */
export function commandsIn(template: string): string[] {
  return template.split("`").filter((_, at) => at % 2 === 1);
}

export function withoutMarkup(template: string): string {
  return template.replaceAll("`", "");
}
