/** The version of this Kvorum release. */
export const KVORUM_VERSION = "0.1.0";
