/**
 * The metadata key with which Kvorum's client marks a call that it repeats on another member after the fault
 * "impaired". Its value is "true".
 */
export const REDIRECT_MARK = "kvorum-redirect";
