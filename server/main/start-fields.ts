import { KVORUM_VERSION } from "../base/versions.ts";
import type { Config } from "../config/config.ts";
import { memberLocalAddress } from "../config/cluster/member-local-address.ts";
import type { LogFields } from "../ports/logger.ts";

/** What the first line of a member's log says, under the names of the etcd that it stands in for. */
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
    ...(compatibility.logsV2Discovery && {
      "discovery-url": withoutCredentials(v2?.url ?? ""),
      "discovery-proxy": withoutCredentials(v2?.proxy ?? ""),
    }),
    // Nothing else is served; who looks for it in the log of a start finds it.
    "v2-deprecation": "write-only",
  };
}

/** A URL may hold a password, and that of a proxy needs no scheme. */
function withoutCredentials(url: string): string {
  return url.replace(/^(\w+:\/\/)?.*@/, "$1");
}
