import { currentRevision, isCertificateRefusal, isLoginRefusal } from "../etcd/external-etcd.ts";
import { LoginRequiredError, type ClientTls, type UserLogin } from "../etcd/snapshot-source.ts";
import type { ArchiveTarget } from "../types/backup/archive-schema.ts";
import { parseSnapshotKey } from "../types/backup/backup-layout.ts";
import type { Manifest } from "../types/backup/manifest.ts";
import { JobError, toJobError } from "./job/job-error.ts";
import { objectUri, type StoreFlags } from "./store/open-store.ts";
import type { JobEnvironment } from "./job/job-result.ts";
import { runJob } from "./job/run-job.ts";
import { takeBackup } from "./operations/take-backup.ts";

/** The flags of `kvorum-operator backup-upload`. */
export interface BackupUploadFlags extends StoreFlags {
  /** The snapshot's key, in the format of `snapshotKey`. */
  readonly key: string;
  /** The client URLs of the cluster's members. A healthy follower among them is preferred. */
  readonly endpoints: readonly string[];
  /** The volume of a stopped member, to read instead of `endpoints`. */
  readonly dataDir?: string | undefined;
  /** The point in time to rebuild from the archive, instead of reading from `endpoints`. */
  readonly fromArchive?: ArchiveTarget | undefined;
  /** The peer port, on which members report their server version. */
  readonly peerPort: number;
  readonly backup: string;
  readonly backupUid?: string | undefined;
  readonly clusterUid: string;
  /** The cluster ID, in hex, that the members must have, if it is known. */
  readonly clusterId?: string | undefined;
  /** Whether to take the snapshot from the member even if it has no quorum. */
  readonly alone?: boolean;
  /** Whether a restore, a recovery or a rejoin replaces this data. */
  readonly replacedData?: boolean;
  readonly ancestors?: Manifest["ancestors"];
  /** The client's TLS settings. Not needed for endpoints without TLS. */
  readonly tls?: ClientTls | undefined;
  /** Whether the endpoints belong to an etcd that the operator does not run. */
  readonly external?: boolean;
  readonly user?: UserLogin | undefined;
  readonly compression?: "zstd";
  readonly workFolder: string;
}

/** Takes one backup. */
export function backupUpload(flags: BackupUploadFlags, environment: JobEnvironment): Promise<number> {
  return runJob(flags, environment, async (open, dependencies) => {
    const { key, backup, backupUid, clusterUid, clusterId, workFolder, alone: allowWithoutQuorum = false } = flags;
    const { external = false } = flags;
    const location = parseSnapshotKey(key);
    if (!location || location.backup !== backup || location.clusterUid !== clusterUid) {
      const expectedKey = `NAMESPACE/CLUSTER/${clusterUid}/${backup}/snapshot.db`;
      throw new JobError("InvalidArguments", `--key=${key}: the key of this backup must have the form ${expectedKey}`);
    }
    if (flags.endpoints.length === 0 && flags.dataDir === undefined && !flags.fromArchive)
      throw new JobError("InvalidArguments", "--endpoint: specify at least one endpoint");
    const endpoints = flags.endpoints.map((endpoint) => ({
      endpoint,
      ...(!external && { peerUrl: toPeerUrl(endpoint, flags) }),
    }));
    const credentials = { ...(flags.tls && { tls: flags.tls }), ...(flags.user && { user: flags.user }) };
    const manifest = await takeBackup({
      location,
      backupUid,
      endpoints,
      dataFolder: flags.dataDir,
      fromArchive: flags.fromArchive,
      clusterId: clusterId === "" ? undefined : clusterId,
      allowWithoutQuorum,
      isReplacedData: flags.replacedData,
      ancestors: flags.ancestors,
      ...credentials,
      store: await open(),
      compression: flags.compression,
      keyFile: flags.encryptionKeyFile,
      workFolder,
      dependencies,
    }).catch((error: unknown) => {
      throw external ? toExternalEtcdError(error) : error;
    });
    const sourceRevision = external ? await currentRevision(flags.endpoints, credentials) : undefined;
    // The termination message has no space for the ancestors, or for a public key of two thousand characters.
    const { encryptedFor: _key, ancestors: _ancestors, ...reportedFields } = manifest;
    return {
      ok: true,
      command: "backup-upload",
      ...reportedFields,
      uri: objectUri(flags, key),
      ...(sourceRevision !== undefined && { sourceRevision }),
    };
  });
}

/**
 * Converts a certificate or login failure of an external etcd into a permanent error, because a retry with the same
 * credentials would fail too.
 */
function toExternalEtcdError(error: unknown): unknown {
  const { code, message } = toJobError(error);
  if (code === "NoHealthyMember" && isCertificateRefusal(message)) {
    const fields =
      "tlsSecretRef with the etcd's CA, tlsServerName with a name in its certificate, or insecureSkipTLSVerify";
    return new JobError("CertificateRefused", `${message}: spec.external needs ${fields}`);
  }
  if (code !== "NoHealthyMember" || !(error instanceof LoginRequiredError || isLoginRefusal(message))) return error;
  const remedy = "spec.external needs the password or the certificate of a user with the role root";
  return new JobError("LoginRefused", `${message}: ${remedy}`);
}

/** Returns the peer URL with the same host and scheme as the client endpoint, which may omit its scheme. */
function toPeerUrl(endpoint: string, { peerPort, tls }: BackupUploadFlags): string {
  const scheme = tls ? "https" : "http";
  const url = endpoint.includes("://") ? endpoint : `${scheme}://${endpoint}`;
  return `${url.replace(/:\d+\/?$/, "")}:${String(peerPort)}`;
}
