/** Size and time limits for the secret file, and for connections on a cluster bus that requires the secret. */

/** The old and the new one. The handshake of `sealed.ts` has room for exactly so many. */
export const secretsMax = 2;
export const secretLengthMin = 32;
export const secretFileBytesMax = 64 * 1024;
/** The least time between two checks of the file. */
export const secretCheckMs = 1500;
/** A link ends if the other end has not proved the secret after this time. */
export const sealHandshakeMsMax = 5000;
/** Inbound links of the bus, or of a box port, that have not proved the secret yet. */
export const unprovenLinksMax = 256;
/** A longer message is not copied into its record, so that the links of a broadcast share it. */
export const sealedCopyBytesMax = 16 * 1024;
/** The log names so many refused addresses, and one of them again only after it has been quiet for so long. */
export const refusedAddressesMax = 1024;
export const refusalQuietMs = 3_600_000;
/** Names that an operator adds to a certificate, and also the addresses at which clients have come lately. */
export const certificateHostsMax = 32;
