/** Returns a function that takes text in pieces, and passes on whole lines. Lines that are too long lose their ends. */
export function byLines(lengthMax: number, use: (line: string) => void): (text: string) => void {
  let open = "";
  return (text) => {
    const lines = (open + text).split("\n").map((line) => line.slice(0, lengthMax));
    open = lines.pop()!;
    lines.forEach(use);
  };
}
