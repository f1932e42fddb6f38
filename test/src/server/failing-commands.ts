/** Loaded before the program: simulates a bug in every host command. */

import { HostHandlers } from "../../../src/node/host-command.ts";

HostHandlers.prototype.run = () => {
  throw new Error("a simulated bug");
};
