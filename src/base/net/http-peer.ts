/**
 * The information about a connection that the HTTP server passes to its routes. All requests on one connection share
 * the same object.
 */
export interface HttpPeer {
  readonly remoteIp: string;
  /** The two ends with their ports, as in CLIENT LIST. */
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly usesTls: boolean;
  /** It has come to the port of `atoll up`, which has the dashboard whatever the directives say, and nothing else. */
  readonly isDashboardOnly?: boolean;
}
