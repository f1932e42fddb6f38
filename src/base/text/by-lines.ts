/**
 * Returns a function that accepts text in arbitrary pieces and calls `use` with each complete line. Lines longer than
 * `lengthMax` are truncated.
 */
export function byLines(lengthMax: number, use: (line: string) => void): (text: string) => void {
  let open = "";
  return (text) => {
    const lines = (open + text).split("\n").map((line) => line.slice(0, lengthMax));
    open = lines.pop()!;
    lines.forEach(use);
  };
}
