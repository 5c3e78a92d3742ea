/** One day. The constants below set the lifetimes of certificates and the timing of a CA rotation. */
export const DAY_MS = 24 * 60 * 60 * 1000;

/** How long a cluster's CA certificate is valid. */
export const CA_LIFETIME_MS = 3650 * DAY_MS;
/** How long a member or client certificate is valid. */
export const CERTIFICATE_LIFETIME_MS = 365 * DAY_MS;
/** How long a new authority is trusted before it signs: programs learn of it when they start. */
export const INTRODUCTION_MS = 90 * DAY_MS;
/** However new the authority is, no certificate gets nearer to its end. */
export const MIN_REMAINING_VALIDITY_MS = 30 * DAY_MS;
/** Time for every kubelet to bring a changed Secret to its pods. */
export const DELIVERY_MS = 10 * 60 * 1000;
/** How far the clocks of other nodes may be off. */
export const CLOCK_SKEW_MS = 60 * 60 * 1000;
