import { findLatestBackup } from "#/operator/backup/operations/find-latest-backup.ts";
import { manifestKey } from "#/operator/types/backup/backup-layout.ts";
import { ARCHIVE_ENDPOINT, formatManifest } from "#/operator/types/backup/manifest.ts";
import { isTransientJobError } from "#/operator/types/jobs/job-error-code.ts";
import { uploadResult } from "#/test/support/backup/upload-result.ts";

/** The URL by which Jobs know the store `s`. */
export const DEFAULT_STORE = "s3://backups/team";

/** Builds the result of a Job that has failed. */
export const jobFailure = (code, message) => ({
  ok: false,
  error: { code, message, retryable: isTransientJobError(code) },
});

/** Simulates the backup stores. Each snapshot in them is verified, and holds exactly the data that its Job has read. */
export class SimulatedStores {
  /** By key: the URL of the snapshot's `store`, its `manifest`, its `history`, and the `raft` and any `claimUid` that it comes from. */
  snapshots = new Map();
  /** The state of each store that is "Down" or "Full", by URL. A full store can still be read. */
  outages = new Map();
  /** The writes that an archiver has stored, by the cluster that they come from. */
  archives = new Map();

  /** Returns the result of a Job that the store's outage ends, if there is one. */
  failure(store, access) {
    const outage = this.outages.get(store);
    if (outage === "Down") return jobFailure("StoreUnreachable", `${store} does not respond`);
    return outage === "Full" && access === "Write" ? jobFailure("StoreFull", `${store} is full`) : undefined;
  }

  find(store, key) {
    const snapshot = this.snapshots.get(key);
    return snapshot?.store === store ? snapshot : undefined;
  }

  /** Stores a snapshot of a cluster that the simulation does not know, and that has had no write. */
  addForeign(key) {
    const manifest = uploadResult({ key, clusterID: "f00", revision: 0 });
    this.snapshots.set(key, { store: DEFAULT_STORE, manifest, history: [] });
  }

  /** Returns the newest data in the archive, as a Job builds it. */
  readArchive({ clusterID }) {
    const [raft, history] =
      [...this.archives].findLast(([{ clusterId }]) => clusterId === (clusterID ?? clusterId)) ?? [];
    return raft ? { raft, history, endpoint: ARCHIVE_ENDPOINT } : jobFailure("TargetNotCovered", "there is no archive");
  }

  /** Returns the highest revision of the snapshots of some clusters, each given as `namespace/name`. */
  highestRevision(store, clusters) {
    const isMatch = (key) => this.find(store, key) && clusters.some((cluster) => key.startsWith(`${cluster}/`));
    return Math.max(
      0,
      ...[...this.snapshots].filter(([key]) => isMatch(key)).map(([, { manifest }]) => manifest.revision),
    );
  }

  /** Runs the product's own search on the store's manifests, and returns the result of its Job. */
  async findLatest(store, cluster) {
    const objects = new Map();
    for (const [key, { manifest }] of this.snapshots)
      if (this.find(store, key))
        objects.set(key, Buffer.of()).set(manifestKey(key), Buffer.from(formatManifest(manifest)));
    const head = (key) => objects.has(key) && { key, size: objects.get(key).length };
    const view = {
      description: store,
      list: (prefix) => [...objects.keys()].filter((key) => key.startsWith(prefix)).map(head),
      head,
      read: (key) => objects.get(key),
    };
    try {
      const { manifest } = await findLatestBackup(view, cluster, () => {});
      const { key, sha256, revision, clusterID, clusterUID, completedAt } = manifest;
      return { ok: true, command: "backup-find", key, sha256, revision, clusterID, clusterUID, completedAt };
    } catch (error) {
      if (error.code === undefined) throw error;
      return jobFailure(error.code, error.message);
    }
  }
}
