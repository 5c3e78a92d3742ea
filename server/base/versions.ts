/** Our own release. */
export const KVORUM_VERSION = "0.1.0";
