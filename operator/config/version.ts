/** The operator's version, which is also the version of the servers that it runs. */
export const OPERATOR_VERSION = "0.1.0";
