import { durationMs } from "../../types/schema/duration.ts";
import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import { quantityValue } from "../../types/schema/quantity.ts";

/** Largest quota that is chosen without being asked for: etcd's own advice. */
const DEFAULT_QUOTA_MAX_BYTES = 8 * 2 ** 30;
/** A member that receives a snapshot holds the old data and the new for a while. */
const DEFAULT_QUOTA_SHARE = 0.5;

const QUOTA_FLAG = "--quota-backend-bytes=";

/**
 * What decides about the quota of a cluster whose spec names none. `keptBytes`: pods run with that one, and only because a
 * volume has grown none is restarted. `diskBytes`: the size that the volumes have got, whatever is wanted.
 */
export type Quota = { readonly preservedBytes: number } | { readonly diskBytes: number };

/** What `spec.server` says, as flags of the server. Their order is fixed: another order would be another pod template. */
export function serverArguments(spec: Pick<EtcdClusterSpec, "server" | "storage">, quota?: Quota): readonly string[] {
  const { server } = spec;
  const { autoCompaction, extraArgs = [], snapshotCount } = server;
  return [
    `--heartbeat-interval=${milliseconds(server.heartbeatInterval)}`,
    `--election-timeout=${milliseconds(server.electionTimeout)}`,
    `${QUOTA_FLAG}${String(quotaBytes(spec, quota))}`,
    ...(snapshotCount === undefined ? [] : [`--snapshot-count=${String(snapshotCount)}`]),
    ...(autoCompaction
      ? [
          `--auto-compaction-mode=${autoCompaction.mode.toLowerCase()}`,
          `--auto-compaction-retention=${autoCompaction.retention}`,
        ]
      : []),
    ...extraArgs.map(({ name, value }) => `--${name}=${value}`),
  ];
}

/** The size of the data at which writes are refused: as the spec has it, else half of the volume and at most 8 GiB. */
export function quotaBytes({ server, storage }: Pick<EtcdClusterSpec, "server" | "storage">, quota?: Quota): number {
  const configuredBytes = server.quotaBackendBytes === undefined ? undefined : quantityValue(server.quotaBackendBytes);
  if (configuredBytes !== undefined) return Math.floor(configuredBytes);
  if (quota && "preservedBytes" in quota) return quota.preservedBytes;
  const size = quota?.diskBytes ?? quantityValue(storage.size) ?? 0;
  return Math.floor(Math.min(size * DEFAULT_QUOTA_SHARE, DEFAULT_QUOTA_MAX_BYTES));
}

/** The quota that a server was started with, from its command; undefined if it has none. */
export function quotaFromCommand(command: readonly string[]): number | undefined {
  const flag = command.find((argument) => argument.startsWith(QUOTA_FLAG));
  return flag === undefined ? undefined : Number(flag.slice(QUOTA_FLAG.length));
}

function milliseconds(duration: string): string {
  return String(Math.round(durationMs(duration) ?? 0));
}
