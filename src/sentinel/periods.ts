/** The intervals and timeouts of the Sentinel protocol, in milliseconds. */

/** Those that SENTINEL DEBUG changes, with the defaults of Redis. */
export function defaultPeriods() {
  return {
    info: 10_000,
    ping: 1000,
    ask: 1000,
    publish: 2000,
    defaultDownAfter: 30_000,
    defaultFailoverTimeout: 180_000,
    tiltTrigger: 2000,
    tiltPeriod: 30_000,
    replicaReconfTimeout: 10_000,
    minLinkReconnect: 15_000,
    electionTimeout: 10_000,
    scriptMaxRuntime: 60_000,
    scriptRetryDelay: 30_000,
  };
}

export type Periods = ReturnType<typeof defaultPeriods>;

export const tickMs = 100;
/** For this time after trouble has begun, connections and questions are repeated at each tick. */
export const urgentMs = 10_000;
/** The period of INFO during a failover, and for a server that is not as it should be. */
export const closeWatchMs = 1000;
/** Sentinels stand one after the other, so that they do not split the votes. */
export const rankDelayMs = 150;
/** The most by which chance delays another attempt. */
export const desyncMs = 1000;
/** How long a leader waits for the replicas' last offsets. */
export const offsetsWaitMs = 500;
/** A view must have held this long before a sentinel corrects its own by it. */
export const settleMs = 1500;
