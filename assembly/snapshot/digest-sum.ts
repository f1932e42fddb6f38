/**
 * The two ways to accumulate data into a DEBUG DIGEST. `xor` combines the SHA-1 of some bytes with the digest, so the
 * order of calls does not matter. `mix` also rehashes the digest, so the order does matter.
 */
import { SHA1_DIGEST_BYTES, SHA1_STATE_BYTES, sha1Final, sha1Init, sha1Update } from "../base/sha1";

const shaState: usize = memory.data(SHA1_STATE_BYTES, 16);
const hashPointer: usize = memory.data(32, 16);

/** Adds the SHA-1 of the bytes to the sum. The order of calls does not matter. */
export function xor(sum: usize, ptr: usize, length: u32): void {
  sha1Init(shaState);
  sha1Update(shaState, ptr, <i32>length);
  sha1Final(shaState, hashPointer);
  for (let i: usize = 0; i < 20; i += 4) {
    store<u32>(sum + i, load<u32>(sum + i) ^ load<u32>(hashPointer + i));
  }
}

/** As `xor`, but also hashes the sum: the order of calls matters. */
export function mix(sum: usize, ptr: usize, length: u32): void {
  xor(sum, ptr, length);
  sha1Init(shaState);
  sha1Update(shaState, sum, SHA1_DIGEST_BYTES);
  sha1Final(shaState, sum);
}
