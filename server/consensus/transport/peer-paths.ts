/** Kvorum's own path for the result of applying a log entry. The entry's index follows the prefix. */
export const ENTRY_PREFIX = "/kvorum/entries/";

/** Kvorum's own path for a stored record. `MAIN_SUB` follows the prefix, and then `t` for a tombstone. */
export const RECORD_PREFIX = "/kvorum/records/";
/** The CRC-32C of the record in a response, in decimal. */
export const RECORD_CRC_HEADER = "X-Kvorum-Record-Crc";

/** Kvorum's own path for a batch of lease renewals. */
export const RENEWALS_PATH = "/kvorum/renewals";

/** Kvorum's own headers in the response of /members, with the member's applied index and its term. */
export const APPLIED_HEADER = "X-Kvorum-Applied";
export const APPLIED_TERM_HEADER = "X-Kvorum-Applied-Term";
