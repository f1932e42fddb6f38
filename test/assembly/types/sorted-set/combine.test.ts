import { testSteps, verbatim } from "../../../support/engine/journal-steps.ts";

testSteps("adds the weights instead of the scores, and journals the result", [
  verbatim("ZADD z 5 a 0 b", 2),
  verbatim("SADD s b c", 2),
  ["ZUNION 2 z s AGGREGATE COUNT WITHSCORES", ["a", "1", "c", "1", "b", "2"]],
  ["ZINTER 2 z s WEIGHTS inf -inf AGGREGATE COUNT WITHSCORES", ["b", "0"]],
  ["ZINTERSTORE d 2 z s WEIGHTS 2 0.5 AGGREGATE COUNT", 1, "ZADD d 2.5 b"],
  ["ZUNIONSTORE d 2 d z AGGREGATE COUNT", 2, "DEL d; ZADD d 1 a 2 b"],
  ["ZINTERSTORE d 2 z none AGGREGATE COUNT", 0, "DEL d"],
]);
