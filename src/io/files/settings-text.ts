/** Reads configuration and ACL files within their size limits, so that a wrong file cannot use up the memory. */
import { latin1Text } from "../../base/bytes/bytes.ts";
import { encodingProblem } from "../../base/text/saved-text.ts";
import { failure, type Outcome, success } from "../../config/directive.ts";
import { SettingsSize } from "../../config/settings-size.ts";

const pieceBytes = 64 * 1024;

/** Returns one character for each byte. `read` fills a buffer, and returns the count of bytes, or 0 at the end. */
export function readSettingsText(read: (piece: Uint8Array) => number): Outcome<string, string> {
  const piece = new Uint8Array(pieceBytes);
  const size = new SettingsSize();
  let text = "";
  for (let count = read(piece); count > 0; count = read(piece)) {
    const added = latin1Text(piece.subarray(0, count));
    const excess = size.add(added);
    if (excess !== undefined) return failure(`${excess}. Check that it is the right file`);
    text += added;
  }
  const problem = encodingProblem(text);
  return problem === undefined ? success(text) : failure(problem);
}
