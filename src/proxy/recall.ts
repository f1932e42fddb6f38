/**
 * Lets a forwarding node withdraw commands that are held by a pause on the node that owns their keys. A server normally
 * drops a paused write when its client disconnects, but a link shared by many clients stays open. Simply closing that
 * link would leave it unknown whether the other clients' writes have run.
 */
import { latin1 } from "../base/bytes/bytes.ts";
import { plainEndingMsMax } from "../base/limits.ts";
import type { BareNode } from "../node/bare-node.ts";
import { ClientState } from "../node/clients/client.ts";
import { forwarderPrefix } from "../node/clients/plain-client.ts";

/** A blank line: it needs no right, and every server skips it when its turn comes. */
export const recallRequest: Uint8Array = latin1(" \t  \t\t \t   \t\t\t \n");
/** No command without a reply has run, or will run. It is a push, which no script can return. */
export const recallNotice = ">1\r\n+recalled\r\n";

/** The owner's side. A piece of a value may end like the request; the commands are then only sent again. */
export function grantRecalls({ execution, clients, system }: BareNode): void {
  execution.pausedInput.add(({ client, chunk }) => {
    if (!client.name.startsWith(forwarderPrefix)) return;
    if (Buffer.compare(chunk.subarray(-recallRequest.length), recallRequest) !== 0) return;
    clients.setState(client, ClientState.Closing);
    client.link.send(latin1(recallNotice), 0, recallNotice.length);
    // The other node closes the link. A close from here could reset it before the notice is read.
    system.after(plainEndingMsMax, () => client.closed || clients.drop(client));
  });
}
