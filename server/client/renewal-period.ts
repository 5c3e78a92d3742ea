/** The number of keepalive requests per TTL, as in etcd's client. This allows for two lost responses. */
const RENEWALS_PER_TTL = 3;

/** Returns the interval between two keepalive requests for a lease. */
export function renewalPeriodMs(ttlSeconds: number): number {
  return (ttlSeconds * 1000) / RENEWALS_PER_TTL;
}
