/** INCREX. */
import { err, START, testSteps, verbatim } from "../../../support/engine/journal-steps.ts";
import {
  notInteger,
  syntaxError,
  testReplies,
  wrongType,
} from "../../../support/engine/transcript.ts";

const most = "9223372036854775807";

testSteps("integers stay within their bounds", [
  ["INCREX n UBOUND 0", [0, 0]],
  ["INCREX n", [1, 1], "SET n 1 KEEPTTL"],
  ["INCREX n BYINT 5 UBOUND 3", [1, 0]],
  ["INCREX n BYINT 5 UBOUND 3 SATURATE", [3, 2], "SET n 3 KEEPTTL"],
  ["INCREX n BYINT -9 LBOUND -2 SATURATE", [-2, -5], "SET n -2 KEEPTTL"],
  [`INCREX n BYINT -${most}`, [-2, 0]],
  [`INCREX n BYINT -${most} LBOUND -4 SATURATE`, [-4, -2], "SET n -4 KEEPTTL"],
  [`INCREX n LBOUND ${most} SATURATE`, err("applied increment would overflow")],
  ["GET n", "-4"],
]);

testSteps("so do decimal numbers", [
  ["INCREX n BYFLOAT 5.1", ["5.1", "5.1"], "SET n 5.1 KEEPTTL"],
  ["INCREX n BYFLOAT 5 UBOUND 7.25", ["5.1", "0"]],
  ["INCREX n BYFLOAT 5 UBOUND 7.25 SATURATE", ["7.25", "2.15"], "SET n 7.25 KEEPTTL"],
  ["INCREX n BYFLOAT -10 LBOUND -2.5 UBOUND inf SATURATE", ["-2.5", "-9.75"], "SET n -2.5 KEEPTTL"],
  ["INCREX n BYFLOAT 2.5 LBOUND 0 UBOUND -0", ["0", "2.5"], "SET n 0 KEEPTTL"],
  ["INCREX n BYFLOAT 1 LBOUND inf UBOUND inf SATURATE", err("applied increment would be Infinity")],
  verbatim("SET n inf", "OK"),
  ["INCREX n BYFLOAT 1", err("value cannot be Infinity")],
  ["INCREX n", notInteger],
]);

testSteps("the expiry time changes only with the value", [
  ["INCREX n EX 5 ENX", [1, 1], `SET n 1 PXAT ${START + 5000}`],
  ["INCREX n EX 9 ENX", [2, 1], "SET n 2 KEEPTTL"],
  ["INCREX n EX 9 UBOUND 2", [2, 0]],
  ["TTL n", 5],
  ["INCREX n PERSIST", [3, 1], "SET n 3"],
  ["TTL n", -1],
  ["INCREX n PXAT 1", [4, 1], "DEL n"],
  ["INCREX n PXAT 1", [1, 1]],
  ["EXISTS n", 0],
]);

testReplies("errors", [
  ["INCREX n ENX", err("ENX flag requires an expiration")],
  ["INCREX n PERSIST ENX", syntaxError],
  ["INCREX n BYINT 1 BYFLOAT 1", syntaxError],
  ["INCREX n LBOUND", syntaxError],
  ["INCREX n EX 0", err("invalid expire time in 'increx' command")],
  ["INCREX n BYINT 1.5", err("Increment is not an integer or out of range")],
  ["INCREX n BYFLOAT inf", err("BYFLOAT increment cannot be Infinity")],
  ["INCREX n UBOUND 1.5", err("UBOUND is not an integer or out of range")],
  ["INCREX n BYFLOAT 1 LBOUND x", err("LBOUND is not a valid float")],
  ["INCREX n BYFLOAT 1 LBOUND -1 UBOUND -2", err("LBOUND can't be greater than UBOUND")],
  ["RPUSH n a", 1],
  ["INCREX n", wrongType],
]);
