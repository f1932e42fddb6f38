/** Loaded before the program: simulates a bug in every host command. */
import { Node } from "../../../src/node/node.ts";

Node.prototype.runHostCommand = () => {
  throw new Error("a simulated bug");
};
