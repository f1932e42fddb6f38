/** Loaded before a server: the file `clock-error` in its directory has the milliseconds to add to its wall clock. */
import { existsSync, readFileSync } from "node:fs";

const trueNow = Date.now;

Date.now = () =>
  trueNow() + (existsSync("clock-error") ? Number(readFileSync("clock-error", "latin1")) : 0);
