/** Helpers that write the Markdown of the generated pages, and that fill the generated parts of hand-written pages. */

export const generatedNote =
  "<!-- Written by `npm run reference`, from the tables in the source. -->";

export function code(text: string): string {
  return `\`${text}\``;
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  return [head, head.map(() => "---"), ...rows].map(line).join("\n");
}

/** Returns the anchor of a heading, as GitHub names it. */
export function anchor(title: string): string {
  return title
    .toLowerCase()
    .replace(/[^\w -]/g, "")
    .replaceAll(" ", "-");
}

/** Returns a line with links to all sections, then the sections. */
export function sections(bodies: readonly (readonly [title: string, body: string])[]): string {
  const links = bodies.map(([title]) => `[${title}](#${anchor(title)})`).join(" · ");
  return [links, ...bodies.map(([title, body]) => `## ${title}\n\n${body}`)].join("\n\n");
}

/** The generated parts of a page, by the names in its markers. */
export type Parts = Readonly<Record<string, string>>;

/** Replaces the text between each `<!--generated:name-->` and the next `<!--end-->`. Every part must have a marker. */
export function withParts(page: string, parts: Parts): string {
  const unused = new Set(Object.keys(parts));
  const filled = page.replace(/<!--generated:(\w+)-->.*?<!--end-->/gs, (_, name: string) => {
    const text = parts[name];
    if (text === undefined) throw new Error(`nothing generates the part "${name}"`);
    unused.delete(name);
    const body = text.includes("\n") ? `\n\n${text}\n\n` : text;
    return `<!--generated:${name}-->${body}<!--end-->`;
  });
  if (unused.size > 0) throw new Error(`the page has no marker for: ${[...unused].join(", ")}`);
  return filled;
}
