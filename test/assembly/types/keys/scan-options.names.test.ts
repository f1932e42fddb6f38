/** NOVALUES and NOSCORES. */
import { err } from "../../../support/engine/journal-steps.ts";
import { syntaxError, testReplies } from "../../../support/engine/transcript.ts";

for (const member of ["a", "a".repeat(100)]) {
  testReplies(`only names are replied (${member.length} bytes)`, [
    [`HSET h ${member} 1 b 2`, 2],
    [`ZADD z 1 ${member} 2 b`, 2],
    ["HSCAN h 0 NOVALUES MATCH a*", ["0", [member]]],
    ["ZSCAN z 0 MATCH a* NOSCORES NOSCORES", ["0", [member]]],
    ["HSCAN h 0 MATCH a*", ["0", [member, "1"]]],
    ["HSCAN h 0 MATCH novalues", ["0", []]],
    ["HSCAN h 0 NOVALUES COUNT", syntaxError],
    ["ZSCAN z 0 NOVALUES", err("NOVALUES option can only be used in HSCAN")],
    ["SCAN 0 NOSCORES", err("NOSCORES option can only be used in ZSCAN")],
  ]);
}
