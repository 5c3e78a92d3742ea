/** Kvorum's own path for the result of applying a log entry. The entry's index follows the prefix. */
export const ENTRY_PREFIX = "/kvorum/entries/";

/** Kvorum's own headers in the response of /members, with the member's applied index and its term. */
export const APPLIED_HEADER = "X-Kvorum-Applied";
export const APPLIED_TERM_HEADER = "X-Kvorum-Applied-Term";
