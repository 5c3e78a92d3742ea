/**
 * The metadata key with which Kvorum's client marks a call that it repeats on another member after the fault
 * "impaired". Its value is "true".
 */
export const REDIRECT_MARK = "kvorum-redirect";

/**
 * The metadata key with which a client asks a stopping member to serve a stream a little longer. Its value is "true".
 */
export const LINGER_MARK = "kvorum-linger";
