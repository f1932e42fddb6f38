/** Size limits and timeouts for the links between boxes. */

/**
 * The maximum length of a list in a report, such as the list of all members that a site has ever had, and the maximum
 * length of a string.
 */
export const boxListLengthMax = 4096;
export const boxTextLengthMax = 500;
/** The maximum size of a report. A link is closed when its unsent bytes exceed twice this size. */
export const boxReportBytesMax = 4 * 1024 * 1024;
/** The maximum number of authenticated incoming links. Above that, the link that has been idle longest is closed. */
export const boxCallersMax = 1024;
/** The maximum number of addresses that are dialled for one host name. */
export const boxAddressesMax = 8;
/**
 * A link that carries heartbeats wakes the receiving process only once this many bytes are waiting. That is more than
 * three heartbeats, and less than half of any member's report.
 */
export const boxWakeBytes = 256;
export const boxLinkTimes = {
  /**
   * The timeout for connecting and the handshakes, which take four round trips. It exceeds the three seconds that the
   * kernel needs to find that a host on the same network is off.
   */
  proofMs: 5000,
  /**
   * If a name has several addresses, each connection attempt gets this head start before the next address is dialled in
   * parallel.
   */
  headStartMs: 100,
  /** The timeout of a call. The first call to a contact spends up to `firstWaitMs` of it waiting for the dial. */
  answerMs: 1000,
  firstWaitMs: 250,
  /** The pause after a failed dial, which doubles up to the maximum. */
  redialMs: 100,
  redialMsMax: 2000,
  /**
   * How often the host name of an open link is resolved again, and how often a box's calls to itself really go over the
   * network.
   */
  resolveMs: 3000,
  /** An incoming link that is idle for this long is closed, because the caller may have lost power. */
  idleMs: 60_000,
};
