/**
 * The events that the Sentinel core receives and the effects that it returns. `driver.ts` produces the events and
 * performs the effects.
 */

import type { LogLevel } from "../base/log.ts";
import type { Address } from "../base/net/address.ts";
import type { ReplyValue } from "../base/redis/reply.ts";
import type { Reply } from "../resp/reply.ts";
import type { Options } from "./state.ts";

/** Returns with the reply to a request. */
export type Purpose =
  | { readonly kind: "ping" | "info" | "hello" | "login" | "replicaof" | "failover" | "other" }
  /** IS-MASTER-DOWN-BY-ADDR. `epoch` is 0 unless it asks for a vote. */
  | { readonly kind: "ask"; readonly group: string; readonly epoch: number };

export type SentinelEvent =
  /** Every `tickMs`. */
  | { readonly type: "tick" }
  | {
      readonly type: "opened";
      readonly link: number;
      readonly localIp: string;
      readonly remoteIp: string;
    }
  | { readonly type: "lost"; readonly link: number }
  | {
      readonly type: "reply";
      readonly link: number;
      readonly purpose: Purpose;
      readonly reply: Reply;
    }
  /** A message on the hello channel. `link` is 0 if a client has published it here. */
  | { readonly type: "hello"; readonly link: number; readonly text: string }
  /** `ip` is empty if the name is unknown. */
  | { readonly type: "resolved"; readonly name: string; readonly ip: string }
  /** The words after SENTINEL. The effects have exactly one `answer`. */
  | { readonly type: "command"; readonly words: readonly string[] }
  | { readonly type: "options"; readonly options: Options }
  | { readonly type: "saveFailed" }
  | { readonly type: "scriptStarted"; readonly id: number; readonly pid: number }
  /** `signal` is 0 if it has exited by itself. A script that cannot be started has the code 2. */
  | {
      readonly type: "scriptEnded";
      readonly id: number;
      readonly code: number;
      readonly signal: number;
    };

/** Effects are performed in order. A `save` is always the first. */
export type Effect =
  /** Puts the state on disk. If that fails, the core gets `saveFailed` after the other effects. */
  | { readonly type: "save" }
  | { readonly type: "connect"; readonly link: number; readonly address: Address }
  /** No event of this link may follow. */
  | { readonly type: "close"; readonly link: number }
  /** With `needsSave` it stands for a vote, and after a failed `save` gets an error reply instead of being sent. */
  | {
      readonly type: "send";
      readonly link: number;
      readonly words: readonly string[];
      readonly purpose: Purpose;
      readonly needsSave: boolean;
    }
  /** `command` is SUBSCRIBE, or what it was renamed to. */
  | {
      readonly type: "subscribe";
      readonly link: number;
      readonly command: string;
      readonly channel: string;
    }
  | { readonly type: "resolve"; readonly name: string }
  /** The reply to a command. After a failed `save`, `ifUnsaved` replaces it. */
  | { readonly type: "answer"; readonly reply: ReplyValue; readonly ifUnsaved?: ReplyValue }
  | { readonly type: "log"; readonly level: LogLevel; readonly text: string }
  /** For the sentinel's own subscribers. */
  | { readonly type: "publish"; readonly channel: string; readonly text: string }
  | { readonly type: "runScript"; readonly id: number; readonly argv: readonly string[] }
  | { readonly type: "killScript"; readonly id: number }
  /** SENTINEL SIMULATE-FAILURE: ends the process at once, with the code 99. */
  | { readonly type: "crash" };
