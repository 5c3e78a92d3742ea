/** Ours beside etcd's paths: what became of an entry of the log, whose index follows. */
export const ENTRY_PREFIX = "/kvorum/entries/";

/** Ours, in the answer of /members: how far the member has applied its log. */
export const APPLIED_HEADER = "X-Kvorum-Applied";
export const APPLIED_TERM_HEADER = "X-Kvorum-Applied-Term";
