import { durationMs } from "../../types/schema/duration.ts";
import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import { quantityValue } from "../../types/schema/quantity.ts";

/** The upper limit of the default quota, as etcd recommends. */
const DEFAULT_QUOTA_MAX_BYTES = 8 * 2 ** 30;
/**
 * The default quota as a share of the volume. A member that receives a snapshot briefly holds both the old and the new
 * data.
 */
const DEFAULT_QUOTA_SHARE = 0.5;

const QUOTA_FLAG = "--quota-backend-bytes=";
const IO_THREADS_FLAG = "--io-threads=";

/**
 * The source of the quota if the spec sets none.
 * - `preservedBytes` is the quota that the pods already run with. It is preserved, so that a volume expansion alone
 *   restarts no pod.
 * - `diskBytes` is the actual size of the volumes, regardless of the desired size.
 */
export type Quota = { readonly preservedBytes: number } | { readonly diskBytes: number };

/** Converts `spec.server` to server flags. Their order must not change, because that would change the pod template. */
export function serverArguments(spec: Pick<EtcdClusterSpec, "server" | "storage">, quota?: Quota): readonly string[] {
  const { server } = spec;
  const { autoCompaction, extraArgs = [], ioThreads = 0, snapshotCount } = server;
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
    ...(ioThreads === 0 ? [] : [`${IO_THREADS_FLAG}${String(ioThreads)}`]),
    ...extraArgs.map(({ name, value }) => `--${name}=${value}`),
  ];
}

/**
 * Returns the database size at which writes are rejected. It is the spec's quota if that is set, and otherwise the
 * preserved quota. Without either, it is half of the volume, up to 8 GiB.
 */
export function quotaBytes({ server, storage }: Pick<EtcdClusterSpec, "server" | "storage">, quota?: Quota): number {
  const configuredBytes = server.quotaBackendBytes === undefined ? undefined : quantityValue(server.quotaBackendBytes);
  if (configuredBytes !== undefined) return Math.floor(configuredBytes);
  if (quota && "preservedBytes" in quota) return quota.preservedBytes;
  const size = quota?.diskBytes ?? quantityValue(storage.size) ?? 0;
  return Math.floor(Math.min(size * DEFAULT_QUOTA_SHARE, DEFAULT_QUOTA_MAX_BYTES));
}

/** Returns the quota in a server's command, or undefined if the command sets none. */
export function quotaFromCommand(command: readonly string[]): number | undefined {
  return numberAfter(QUOTA_FLAG, command);
}

/** Returns the number of I/O threads in a server's command. */
export function ioThreadsFromCommand(command: readonly string[]): number {
  return numberAfter(IO_THREADS_FLAG, command) ?? 0;
}

function numberAfter(prefix: string, command: readonly string[]): number | undefined {
  const flag = command.find((argument) => argument.startsWith(prefix));
  return flag === undefined ? undefined : Number(flag.slice(prefix.length));
}

function milliseconds(duration: string): string {
  return String(Math.round(durationMs(duration) ?? 0));
}
