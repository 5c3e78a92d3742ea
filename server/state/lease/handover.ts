/**
 * The time, in election timeouts, for which a leader acknowledges renewals after a quorum has confirmed it. It counts
 * from the start of that confirmation, before which no successor was elected.
 */
export const RENEWAL_WINDOW_ELECTION_TIMEOUTS = 1.5;

/**
 * The time, in election timeouts, that a new leader adds to every lease. It covers its predecessor's renewal window,
 * with a margin for clocks and election timeouts that differ. An etcd as the predecessor renews for up to this long.
 */
export const HANDOVER_ELECTION_TIMEOUTS = 2;
