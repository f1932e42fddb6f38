/** The sizes and times of the links between boxes. */

/**
 * The most entries of one list in a report, such as all members that a site has ever had, and the most characters of one
 * text.
 */
export const boxListLengthMax = 4096;
export const boxTextLengthMax = 500;
/** The largest report. A link is closed when its unsent bytes exceed twice this size. */
export const boxReportBytesMax = 4 * 1024 * 1024;
/** The most incoming links that have proved the secret. Above that, the one that has been idle longest is closed. */
export const boxCallersMax = 1024;
/** The most addresses that are dialled for one name. */
export const boxAddressesMax = 8;
/**
 * A link that carries heartbeats wakes its receiver only at this many bytes. That is more than three heartbeats, and less than
 * half of any member's report.
 */
export const boxWakeBytes = 256;
export const boxLinkTimes = {
  /**
   * The timeout for connecting and the handshakes, which take four round trips. It exceeds the three seconds that the kernel
   * needs to find that a host on the same network is off.
   */
  proofMs: 5000,
  /** The delay before the next address of a name is dialled, too. */
  headStartMs: 100,
  /** The timeout of a call. The first call to a contact spends up to `firstWaitMs` of it waiting for the dial. */
  answerMs: 1000,
  firstWaitMs: 250,
  /** The pause after a failed dial, which doubles up to the maximum. */
  redialMs: 100,
  redialMsMax: 2000,
  /** How often the name of an open link is resolved again, and a box calls itself. */
  resolveMs: 3000,
  /** An incoming link that is idle for this long is closed, because the caller may have lost power. */
  idleMs: 60_000,
};
