/**
 * Divides a large stream. RESTORE first creates it without entries, but with its groups, consumers and producers, whose
 * state no other command sets exactly. XADD then adds the entries, and XSETID sets the counters.
 */
import { lengthBytes, RdbDamage, RdbType, STREAM_ID_BYTES } from "../rdb/format.ts";
import { joined, type RdbInput } from "../rdb/input.ts";
import { ListpackReader } from "../rdb/listpack.ts";
import { skipElement, skipGroups } from "../rdb/skip.ts";
import type { CommandOutput, Word, Writing } from "./command-output.ts";
import {
  dryRun,
  Indivisible,
  PART_BYTES,
  type Part,
  runsOf,
  type Splitter,
  type StoredValue,
  WHOLE_BYTES_MAX,
} from "./splitter.ts";
import { writePending } from "./stream-pending.ts";

/** Up to this many pending entries travel with their groups. */
const PENDING_AT_ONCE_MAX = 16_384;
/** The memory of a pending entry, with its places in the lists of its group and its consumer. */
const PENDING_BYTES = 72;
/**
 * The length, and two numbers each for the last, the first and the largest deleted ID. The count of added entries
 * follows.
 */
const COUNTERS = 7;

const DELETED = 1;
const SAME_FIELDS = 2;

/** Milliseconds in the high 64 bits, and the sequence number in the low ones. */
type StreamId = bigint;

export const streamSplitter: Splitter = {
  *parts(value) {
    const { input, type } = value;
    // The counters are 0 and there is no group. Later types add the settings and counters of producers.
    const noState = Uint8Array.of(
      ...Array(COUNTERS + 2).fill(0),
      ...(type >= RdbType.Stream4 ? [1, 1, 0, 0, 0] : []),
    );
    for (const run of runsOf(input, input.length(), PART_BYTES, () => skipElement(input, type)))
      yield run.weight > WHOLE_BYTES_MAX ? run.weight : [lengthBytes(run.count), run, noState];
    const state = readState(value);
    if (state.pending <= PENDING_AT_ONCE_MAX) yield state.whole;
    else yield* [state.withoutPending, state.pending * PENDING_BYTES];
    try {
      dryRun((output) => writeContent(value, state, state.pending > PENDING_AT_ONCE_MAX, output));
    } catch (error) {
      // Commands cannot build this stream, but the engine may still load it.
      throw error instanceof RdbDamage ? new Indivisible() : error;
    }
  },

  *write(value, output, recipient) {
    const { input, type } = value;
    for (let left = input.length(); left > 0; left--) skipElement(input, type);
    const state = readState(value);
    // Only a session may claim an entry that was deleted while it was pending.
    const claims = state.pending > PENDING_AT_ONCE_MAX && recipient.hasSession;
    const payload = recipient.payloadOf(claims ? state.withoutPending : state.whole);
    yield* output.command("RESTORE", 0, payload, "REPLACE");
    yield* writeContent(value, state, claims, output);
  },
};

function* writeContent(
  { input, type, start }: StoredValue,
  state: State,
  claims: boolean,
  output: CommandOutput,
): Writing {
  input.seek(start);
  let newest = 0n;
  let lastBase: Buffer = Buffer.alloc(0);
  for (let left = input.length(); left > 0; left--) {
    const base = joined(input.string());
    if (base.length !== STREAM_ID_BYTES || base.compare(lastBase) <= 0) throw new RdbDamage();
    lastBase = base;
    newest = yield* writeNode(input, base, newest, output);
  }
  if (newest > state.last) throw new RdbDamage();
  yield* writeCounters(state, output);
  input.seek(state.groupsStart);
  if (claims) yield* writePending(input, type, output);
}

interface State {
  readonly last: StreamId;
  readonly largestDeleted: StreamId;
  readonly added: bigint;
  readonly groupsStart: number;
  readonly pending: number;
  /** The stream without its entries. */
  readonly whole: Part;
  readonly withoutPending: Part;
}

/** Reads what follows the nodes. */
function readState({ input, type, end }: StoredValue): State {
  const readId = (): StreamId => (input.exactLength() << 64n) | input.exactLength();
  const length = input.exactLength();
  const last = readId();
  readId();
  const largestDeleted = readId();
  let start = input.position;
  const added = input.exactLength();
  const groupsStart = input.position;
  const noEntries = new Uint8Array(1 + COUNTERS);
  const emptyList = Uint8Array.of(0);
  const whole = [noEntries, { start, end }];
  const withoutPending: Part[number][] = [noEntries];
  const pending = skipGroups(input, type, (listStart, listEnd) => {
    if (listEnd - listStart === emptyList.length) return;
    withoutPending.push({ start, end: listStart }, emptyList);
    start = listEnd;
  });
  withoutPending.push({ start, end });
  // XSETID refuses a count below the length.
  return {
    last,
    largestDeleted,
    added: added > length ? added : length,
    groupsStart,
    pending,
    whole,
    withoutPending,
  };
}

function idText(id: StreamId): string {
  return `${id >> 64n}-${BigInt.asUintN(64, id)}`;
}

/** Writes the entries of a node, which must be newer than `before`. Returns the newest ID so far. */
function* writeNode(
  input: RdbInput,
  base: Buffer,
  before: StreamId,
  output: CommandOutput,
): Generator<void, StreamId> {
  const baseMs = base.readBigUInt64BE();
  const baseSequence = base.readBigUInt64BE(8);
  const node = new ListpackReader(input);
  let live = Number(node.integer());
  let deleted = Number(node.integer());
  const names = readNames(node);
  let newest = before;
  while (node.hasNext()) {
    const flags = Number(node.integer());
    const ms = BigInt.asUintN(64, baseMs + BigInt(node.integer()));
    const sequence = BigInt.asUintN(64, baseSequence + BigInt(node.integer()));
    const sharesNames = (flags & SAME_FIELDS) !== 0;
    const count = sharesNames ? names.length : Number(node.integer());
    if ((flags & DELETED) !== 0) {
      deleted--;
      for (let left = sharesNames ? count : 2 * count; left > 0; left--) node.skip();
    } else {
      const id = (ms << 64n) | sequence;
      if (id <= newest || count <= 0) throw new RdbDamage();
      newest = id;
      live--;
      output.begin("XADD", 1 + 2 * count);
      output.word(`${ms}-${sequence}`);
      for (let index = 0; index < count; index++) {
        if (sharesNames) output.word(names[index]!);
        else yield* output.argument(node.next());
        yield* output.argument(node.next());
      }
    }
    // An entry ends with the number of its elements.
    if (Number(node.integer()) !== (sharesNames ? count + 3 : 2 * count + 4)) throw new RdbDamage();
  }
  if (live !== 0 || deleted !== 0) throw new RdbDamage();
  return newest;
}

/** After its counts of live and of deleted entries, a node has the field names that entries may share, and a zero. */
function readNames(node: ListpackReader): Word[] {
  const names: Word[] = [];
  for (let left = Number(node.integer()); left > 0; left--) {
    const name = node.next();
    names.push(typeof name === "object" ? joined(name) : name);
  }
  if (Number(node.integer()) !== 0) throw new RdbDamage();
  return names;
}

/**
 * XSETID refuses a deleted ID above the last ID. Such a mark only makes the lag of a group unknown, and so does the
 * last ID.
 */
function* writeCounters({ last, largestDeleted, added }: State, output: CommandOutput): Writing {
  const deleted = largestDeleted > last ? last : largestDeleted;
  yield* output.command(
    "XSETID",
    idText(last),
    "ENTRIESADDED",
    added,
    "MAXDELETEDID",
    idText(deleted),
  );
}
