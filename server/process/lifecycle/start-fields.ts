import { KVORUM_VERSION } from "../../lib/base/versions.ts";
import { withoutCredentials } from "../../lib/base/without-credentials.ts";
import type { Config } from "../config/config.ts";
import { memberLocalAddress } from "../config/cluster/member-local-address.ts";
import type { LogFields } from "../../lib/ports/logger.ts";

/** Returns the fields of a member's first log line, named as in the etcd release that the member is compatible with. */
export function startFields(config: Config): LogFields {
  const { compatibility, discovery } = config;
  const v2 = discovery?.kind === "v2" ? discovery : undefined;
  return {
    "etcd-version": compatibility.version,
    "kvorum-version": KVORUM_VERSION,
    "node-version": process.version,
    name: config.name,
    "data-dir": config.dataDir,
    "snapshot-count": config.snapshotCount,
    "snapshot-catchup-entries": config.snapshotCatchupEntries,
    [compatibility.localAddressField]: memberLocalAddress(config) ?? "",
    "quota-backend-bytes": config.quotaBackendBytes,
    "max-request-bytes": config.maxRequestBytes,
    ...(compatibility.logsV2Discovery && {
      "discovery-url": withoutCredentials(v2?.url ?? ""),
      "discovery-proxy": withoutCredentials(v2?.proxy ?? ""),
    }),
    // This is the only supported mode. It is logged for tools that look for it in the startup log.
    "v2-deprecation": "write-only",
  };
}
