/**
 * Decides when the engine returns to the host with `Yield.Slice`, so that the host can update the engine's cached time
 * and let other clients run.
 *
 * The time that a command sees must not be more than about a millisecond old, or a lock would expire early. But reading
 * the clock costs half as much as a GET, so it is read only after work that may have been slow: an expensive command, a
 * transaction, a few dozen arguments, or many bytes replied, allocated or freed. Counting bytes catches commands that
 * are normally cheap but have hit a large value.
 */
import { Region } from "../abi";
import { wallMs } from "./clock";
import { now, replyAt, replyBase, setNow } from "./frame";
import { usedMemory } from "./memory";

const ARGUMENTS_PER_READING: u32 = 64;
const BYTES_PER_READING: usize = 32 << 10;

/** Arguments of all commands since the call began, and their number at which the clock is read next. */
let argumentsRun: u32 = 0;
let argumentsAtReading: u32 = 0;
/** The used memory, and the length of the replies, when the time was last known. */
let bytesAtReading: usize = 0;
let repliedAtReading: usize = 0;

export class TimeSlice {
  /** Starts the counts of a new call. */
  @inline static begin(): void {
    argumentsRun = 0;
    planReading();
  }
  /** Reports work that may have taken long. */
  @inline static addHeavy(): void {
    argumentsAtReading = 0;
  }
  /** Adds the arguments of one command. Returns whether `isOver` must be asked before the next one. */
  @inline static countArguments(count: u32): bool {
    argumentsRun += count;
    if (argumentsRun >= argumentsAtReading || TimeSlice.hasMemoryChanged()) return true;
    return replyAt - replyBase > repliedAtReading + BYTES_PER_READING;
  }
  /** Returns whether the engine must yield. Without more input, no command needs a new time. */
  static isOver(hasInput: bool): bool {
    if (argumentsRun >= <u32>Region.SliceArguments) return true;
    planReading();
    return hasInput && <i64>wallMs() > now;
  }
  /** Renews the time of the current command if much was evicted for it. The host's time follows after the command. */
  @inline static afterEviction(): void {
    if (!TimeSlice.hasMemoryChanged()) return;
    setNow(max(now, <i64>wallMs()));
    argumentsRun = Region.SliceArguments;
  }
  @inline private static hasMemoryChanged(): bool {
    // The difference may be negative, and then wraps around.
    return usedMemory() - bytesAtReading + BYTES_PER_READING > 2 * BYTES_PER_READING;
  }
}

function planReading(): void {
  argumentsAtReading = min(argumentsRun + ARGUMENTS_PER_READING, <u32>Region.SliceArguments);
  bytesAtReading = usedMemory();
  repliedAtReading = replyAt - replyBase;
}
