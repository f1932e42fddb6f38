/** Reads configuration and ACL files within their size limits, so that a wrong file cannot use up the memory. */
import { latin1Text } from "../../base/bytes/bytes.ts";
import { settingsFileBytesMax, settingsLineBytesMax, settingsLinesMax } from "../../base/limits.ts";
import { encodingProblem } from "../../base/text/saved-text.ts";
import { failure, type Outcome, success } from "../../config/directive.ts";

const pieceBytes = 64 * 1024;
const advice = "Check that it is the right file";

/** Returns one character for each byte. `read` fills a buffer, and returns the count of bytes, or 0 at the end. */
export function readSettingsText(read: (piece: Uint8Array) => number): Outcome<string, string> {
  const piece = new Uint8Array(pieceBytes);
  let text = "";
  let lineCount = 0;
  let lineBytes = 0;
  for (let count = read(piece); count > 0; count = read(piece)) {
    const added = latin1Text(piece.subarray(0, count));
    // Files of old editors end their lines with carriage returns alone.
    const [first = "", ...others] = added.split(/\r\n?|\n/);
    if (lineBytes + first.length > settingsLineBytesMax) {
      return failure(
        `line ${lineCount + 1} is longer than ${settingsLineBytesMax} bytes. ${advice}`,
      );
    }
    lineBytes = others.at(-1)?.length ?? lineBytes + first.length;
    lineCount += others.length;
    text += added;
    if (lineCount > settingsLinesMax)
      return failure(`it has more than ${settingsLinesMax} lines. ${advice}`);
    if (text.length > settingsFileBytesMax)
      return failure(`it is larger than ${settingsFileBytesMax} bytes. ${advice}`);
  }
  const problem = encodingProblem(text);
  return problem === undefined ? success(text) : failure(problem);
}
