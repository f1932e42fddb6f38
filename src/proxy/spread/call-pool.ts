/** Reuses the `Call` objects of ordinary commands, so that forwarding such a command allocates nothing. */
import { forwardedCallsMax } from "../../base/limits.ts";
import { Call, CallState } from "./call.ts";
import type { Request } from "./request.ts";

const noBytes = new Uint8Array(0);

export class CallPool {
  private readonly spare: Call[] = [];

  /** Returns a call for a command as the client has sent it. */
  take({ bytes, start, end, batch }: Request, slot: number, writes: boolean): Call {
    const call = this.spare.pop() ?? new Call(bytes, start, end, slot, writes);
    call.bytes = bytes;
    call.start = start;
    call.end = end;
    call.slot = slot;
    call.writes = writes;
    call.batch = batch;
    return call;
  }

  /** Takes back a call whose reply has left. It is kept only if nothing but the fields below can have changed. */
  give(call: Call): void {
    const isOrdinary = call.batch !== 0 && call.guard === undefined && call.renew === undefined;
    const isUndisturbed = call.refusals === 0 && call.losses === 0 && !call.isTooLong;
    if (!isOrdinary || !isUndisturbed || this.spare.length >= forwardedCallsMax) return;
    call.state = CallState.Waiting;
    call.keyStart = 0;
    call.keyEnd = 0;
    call.bytes = noBytes;
    call.reply = undefined;
    call.next = undefined;
    this.spare.push(call);
  }
}
