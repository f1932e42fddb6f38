/**
 * The engine's state of one connection: flags, database, input that is not yet a complete command, the queue of MULTI
 * and the list of watched keys. `Client` in `abi.ts` names the words that the host may read.
 */
import { Client } from "../abi";
import { alloc, canAllocate } from "./memory";

/* The first thirteen words are part of the ABI. */
@unmanaged
export class ClientState {
  flags: u32;
  database: u32;
  protocol: u32;
  id: u32;
  /** The client's own query buffer; 0 while its input fits the shared input region. */
  query: usize;
  queryLength: u32;
  queryCapacity: u32;
  queuedCount: u32;
  lastCommand: u32;
  watchCount: u32;
  queuedBytes: u32;
  pendingBulk: u32;
  /** Bytes held for commands that have not run yet; see pending-input.ts. */
  heldBytes: u32;
  // Parser: see protocol/resp.ts.
  /** Offset of the first byte that is not parsed yet. */
  position: u32;
  /** Offset where the current command begins. */
  commandStart: u32;
  /** Arguments of the current command that are not read yet; 0 between commands. */
  argumentsLeft: i32;
  /** Length of the bulk string whose header was read, or -1. */
  bulkLength: i32;
  parsedCount: u32;
  /** Arguments parsed so far: pairs of address and length. */
  parsed: usize;
  parsedCapacity: u32;
  /** Allocation of the large argument that is being received; `largeArgumentFilled` bytes have arrived. */
  largeArgument: usize;
  largeArgumentFilled: u32;
  /** Large arguments that were received into allocations of their own: a list of {next, allocation}. */
  ownedArguments: usize;
  // Transactions: see keyspace/transaction.ts.
  queueFirst: usize;
  queueLast: usize;
  /** The next queued command that EXEC runs. */
  execNext: usize;
  /** The flags of all queued commands, combined with OR and with AND. */
  queuedFlagsAny: u32;
  queuedFlagsAll: u32;
  watched: usize;
  /** Next client in the list of clients that hold unfinished input; see pending-input.ts. */
  nextHolder: usize;
  /**
   * On the link from our primary: bytes of input up to the end of the last complete command. A MULTI counts only
   * together with its EXEC.
   */
  consumed: f64;
  /** Bytes of input received since the connection began. */
  received: f64;
  /** The `Yield` that `resume` continues from, and the command that yielded: other commands may run in between. */
  yielded: i32;
  yieldedCommand: u32;
  // Blocking commands: see keyspace/blocking.ts.
  /** A u32 count, followed by the keys that the client waits for. */
  blockedOn: usize;
  blockedIds: usize;
  /** Previous client in the list of `nextHolder`. */
  previousHolder: usize;
  /** The compiled ACL rules of a client with `ClientFlag.Restricted`. */
  permissions: usize;
  /** Commands that were completed since the connection began. */
  commandsRun: f64;
  /** After MULTI: the database in which the next queued command will run. */
  queuedDatabase: u32;
  /** The progress of a query of time series; see types/series/job.ts. */
  job: usize;

  @inline static at(ptr: usize): ClientState {
    return changetype<ClientState>(ptr);
  }
}
if (offsetof<ClientState>("heldBytes") != Client.HeldBytes << 2) ERROR("ABI words first");
if (offsetof<ClientState>("consumed") != 120) ERROR("consumed must be 8-aligned");

/** Allocates the state of a new client. Returns 0 when memory cannot grow. */
export function clientNew(id: u32): usize {
  if (!canAllocate(4096)) return 0;
  const ptr = alloc(offsetof<ClientState>());
  memory.fill(ptr, 0, offsetof<ClientState>());
  const client = ClientState.at(ptr);
  client.id = id;
  client.protocol = 2;
  client.bulkLength = -1;
  return ptr;
}

export function clientConsumed(ptr: usize): f64 {
  return ClientState.at(ptr).consumed;
}

export function clientCommandsRun(ptr: usize): f64 {
  return ClientState.at(ptr).commandsRun;
}

export function clientArrivedBytes(ptr: usize): u32 {
  return ClientState.at(ptr).largeArgumentFilled;
}
