import type { Platform } from "#/operator/resources/platform.ts";

/** The platform settings of an example operator installation. */
export const PLATFORM: Platform = {
  image: "localhost/kvorum:dev",
  version: "0.2.0",
  podNamespace: "kvorum-system",
  permitPublicKey: "cHVibGlj",
};
