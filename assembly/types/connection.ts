/**
 * PING and ECHO; ASKING, READONLY and READWRITE, which control which slots of other nodes a client may access.
 * Behaviour: Redis 7.0 server.c, cluster.c.
 */
import { ClientFlag } from "../abi";
import { Arg, argc, changeFlags, clientFlags, gates, resp3, showsCluster } from "../base/frame";
import {
  replyArray,
  replyBulk,
  replyBulkText,
  replyError,
  replyOk,
  replySimple,
} from "../protocol/reply";
import { Gate } from "../settings";

export function ping(): void {
  if (argc > 2) {
    replyError("ERR wrong number of arguments for 'ping' command");
    return;
  }
  // A subscribed RESP2 client could not distinguish +PONG from a message.
  const inMessages = (clientFlags & ClientFlag.Subscribed) != 0 && !resp3;
  if (inMessages) {
    replyArray(2);
    replyBulkText("pong");
  }
  if (argc == 2) echo();
  else if (inMessages) replyBulkText("");
  else replySimple("PONG");
}

export function echo(): void {
  replyBulk(Arg.ptr(1), Arg.length(1));
}

export function asking(): void {
  if (!showsCluster()) {
    replyError("ERR This instance has cluster support disabled");
    return;
  }
  changeFlags(0, ClientFlag.Asking);
  replyOk();
}

export function readOnly(on: bool): void {
  // In the durable mode it allows stale reads, also on the plain port.
  const hasUse = (clientFlags & ClientFlag.Redirects) != 0 || (gates & Gate.Durable) != 0;
  if (!showsCluster() && !hasUse) {
    replyError("ERR This instance has cluster support disabled");
    return;
  }
  if (on) changeFlags(0, ClientFlag.ReadOnly);
  else changeFlags(ClientFlag.ReadOnly, 0);
  replyOk();
}
