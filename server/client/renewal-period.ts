/** The number of renewals per TTL, as in etcd's client. It allows for two lost responses. */
const RENEWALS_PER_TTL = 3;

/** Returns the interval between two renewals of a lease. */
export function renewalPeriodMs(ttlSeconds: number): number {
  return (ttlSeconds * 1000) / RENEWALS_PER_TTL;
}
