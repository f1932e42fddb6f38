/**
 * Removes from a stream's DUMP how many entries its groups have read, because there Atoll follows later versions than
 * redis-server 7.0.
 */

/** Reads the parts of an RDB value one after the other. */
class Steps {
  /** The value begins after the type. */
  at = 1;

  constructor(private readonly bytes: Buffer) {}

  /** Reads a length. Returns -1 for 64-bit lengths. */
  length(): number {
    const first = this.bytes[this.at++] as number;
    if (first < 0x40) return first;
    if (first < 0x80) return ((first & 63) << 8) | (this.bytes[this.at++] as number);
    const size = first === 0x81 ? 8 : 4;
    this.at += size;
    return size === 8 ? -1 : this.bytes.readUInt32BE(this.at - 4);
  }

  string(): void {
    const first = this.bytes[this.at] as number;
    if (first < 0xc0) {
      // Read the length first, because that changes `at`.
      const length = this.length();
      this.at += length;
      return;
    }
    this.at++;
    if (first === 0xc3) {
      const compressed = this.length();
      this.length();
      this.at += compressed;
    } else this.at += 1 << (first & 3);
  }

  lengths(count: number): void {
    for (let index = 0; index < count; index++) this.length();
  }
}

/** Returns the times of deliveries and consumers apart from the other bytes. The checksum is left out. */
export function streamParts(payload: Buffer): { bytes: Buffer; timesMs: number[] } {
  const steps = new Steps(payload);
  const kept: Buffer[] = [];
  const timesMs: number[] = [];
  let from = 0;
  const takeTime = (): void => {
    kept.push(payload.subarray(from, steps.at));
    timesMs.push(Number(payload.readBigInt64LE(steps.at)));
    steps.at += 8;
    from = steps.at;
  };
  for (let nodes = steps.length(); nodes > 0; nodes--) {
    steps.string();
    steps.string();
  }
  // Number of entries, last identifier, first identifier, largest deleted identifier, entries added.
  steps.lengths(8);
  for (let groups = steps.length(); groups > 0; groups--) {
    steps.string();
    steps.lengths(2);
    kept.push(payload.subarray(from, steps.at));
    steps.length();
    from = steps.at;
    for (let pending = steps.length(); pending > 0; pending--) {
      steps.at += 16;
      takeTime();
      steps.length();
    }
    for (let consumers = steps.length(); consumers > 0; consumers--) {
      steps.string();
      takeTime();
      const owned = steps.length();
      steps.at += 16 * owned;
    }
  }
  return { bytes: Buffer.concat([...kept, payload.subarray(from, -8)]), timesMs };
}
