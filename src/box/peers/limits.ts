/** The sizes and times of the links between boxes. */

/** Entries of one list in a report, such as the members that a site has ever had; and the characters of one text. */
export const boxListLengthMax = 4096;
export const boxTextLengthMax = 500;
/** One report. A link ends when twice as much is unsent. */
export const boxReportBytesMax = 4 * 1024 * 1024;
/** Links from other boxes that have proved the secret. The one that has been silent longest gives way. */
export const boxCallersMax = 1024;
/** Addresses of one name that are dialled. */
export const boxAddressesMax = 8;
export const boxLinkTimes = {
  /** From the dial to the end of the handshakes, four round trips. The system needs three seconds to find that a neighbour is switched off. */
  proofMs: 5000,
  /** The head start of one address of a name before the next. */
  headStartMs: 100,
  /** For the answer to a call. The first call to a contact spends up to `firstWaitMs` of it on the dial. */
  answerMs: 1000,
  firstWaitMs: 250,
  /** The pause after a failed dial, which doubles up to the maximum. */
  redialMs: 100,
  redialMsMax: 2000,
  /** How often the name of an open link is resolved again, and a box calls itself. */
  resolveMs: 3000,
  /** A caller that has been silent this long may have lost its power. */
  idleMs: 60_000,
};
