/** One day, in milliseconds. */
export const DAY_MS = 24 * 60 * 60 * 1000;

/** How long a cluster's CA certificate is valid. */
export const CA_LIFETIME_MS = 3650 * DAY_MS;
/** How long a member or client certificate is valid. */
export const CERTIFICATE_LIFETIME_MS = 365 * DAY_MS;
/**
 * How long a new CA is trusted before it starts to sign certificates. This period is long because programs load their
 * trusted CAs only at startup.
 */
export const CA_INTRODUCTION_MS = 90 * DAY_MS;
/** A certificate is renewed this long before it expires, even if a new CA is still within `CA_INTRODUCTION_MS`. */
export const MIN_REMAINING_VALIDITY_MS = 30 * DAY_MS;
/** The time that every kubelet gets to deliver a changed Secret to its pods. */
export const SECRET_DELIVERY_MS = 10 * 60 * 1000;
/** The tolerated clock skew between nodes. */
export const CLOCK_SKEW_MS = 60 * 60 * 1000;
