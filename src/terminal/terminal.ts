/** The runtime's own test, which `node:tty` uses, too. */
interface Bindings {
  binding(name: "tty_wrap"): { isTTY(file: number): boolean };
}

/** Does what `isatty` of `node:tty` does. To load that module takes a health probe a third longer. */
export function isTerminal(file: number): boolean {
  return (process as unknown as Bindings).binding("tty_wrap").isTTY(file);
}
