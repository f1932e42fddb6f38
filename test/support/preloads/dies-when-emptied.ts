/** A preload: the server is killed around the emptying of its append-only file, if a file in its directory says so. */
import { existsSync } from "node:fs";
import { AppendOnly } from "../../../src/node/persistence/append-only.ts";

function dieIfWanted(moment: string): void {
  if (existsSync(`die-${moment}`)) process.kill(process.pid, "SIGKILL");
}

const { onEmptied } = AppendOnly.prototype;
AppendOnly.prototype.onEmptied = function () {
  dieIfWanted("before");
  onEmptied.call(this);
  dieIfWanted("after");
};
