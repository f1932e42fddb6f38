/** Bugs that can be planted in the uplink, to show that the model finds them. */
import { Census } from "../../../src/uplink/census.ts";
import { Ledger } from "../../../src/uplink/ledger.ts";
import { Connection } from "../../../src/uplink-daemon/connection.ts";
import { DeletedKeys } from "../../../src/uplink-daemon/deleted-keys.ts";
import { StatusWriter } from "../../../src/uplink-daemon/status-writer.ts";

export const planted: Readonly<Record<string, () => void>> = {
  "uncounted-loss"() {
    Ledger.prototype.noteTotal = () => undefined;
  },

  "no-census"() {
    Census.prototype.propose = () => undefined;
  },

  "forgotten-key"() {
    DeletedKeys.prototype.add = () => undefined;
  },

  "hidden-lag"() {
    const { reportOf } = StatusWriter.prototype;
    StatusWriter.prototype.reportOf = function (...args) {
      return { ...reportOf.apply(this, args), lagSeconds: 0 };
    };
  },

  "early-deletion"() {
    const { call } = Connection.prototype;
    Connection.prototype.call = function (command) {
      return call.call(this, command[0] === "WAITAOF" ? ["EVAL", "return {1, 0}", "0"] : command);
    };
  },
};
