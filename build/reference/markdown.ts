/** The parts that the generated pages have in common. */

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

/** Returns a line with links to all sections, then the sections. */
export function sections(bodies: readonly (readonly [title: string, body: string])[]): string {
  const anchor = (title: string): string =>
    title
      .toLowerCase()
      .replace(/[^\w -]/g, "")
      .replaceAll(" ", "-");
  const links = bodies.map(([title]) => `[${title}](#${anchor(title)})`).join(" · ");
  return [links, ...bodies.map(([title, body]) => `## ${title}\n\n${body}`)].join("\n\n");
}
