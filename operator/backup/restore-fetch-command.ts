import type { StoreFlags } from "./store/open-store.ts";
import { prepareReplacement } from "./restore/prepare-replacement.ts";
import { restoreFetch } from "./restore/restore-fetch.ts";
import type { JobEnvironment } from "./job/job-result.ts";
import { runJob } from "./job/run-job.ts";

/** The flags of `kvorum-operator restore-fetch`. */
export interface RestoreFetchFlags extends StoreFlags {
  readonly key: string;
  readonly sha256?: string | undefined;
  readonly dataDir: string;
  readonly clusterUid: string;
  /**
   * The name of the seed pod, which runs the cluster's first member and is the only pod that is restored. A stored
   * pod template may run the command in every pod, and it does nothing in the others.
   */
  readonly seedPod: string;
  readonly pod: string;
  readonly peerHostSuffix: string;
  readonly peerPort: number;
  /**
   * Whether this is an in-place restore. The volume then holds the cluster's current data, and the new data is written
   * beside it.
   */
  readonly replace?: boolean;
  /** The highest revision that Kubernetes has recorded, if the revision jumps. */
  readonly highestObservedRevision?: number;
  readonly bumpRevision?: boolean;
}

/** Restores a stored snapshot onto the volume of a new cluster's first member. */
export function restoreFetchInPod(flags: RestoreFetchFlags, environment: JobEnvironment): Promise<number> {
  return runJob(flags, environment, async (open, dependencies) => {
    const { key, sha256, dataDir, clusterUid, seedPod, pod, peerHostSuffix, peerPort } = flags;
    if (pod !== seedPod) {
      dependencies.log(`${pod} is not the seed pod ${seedPod}: it will receive its data from the cluster`);
      return { ok: true, command: "restore-fetch", outcome: "NotSeed" };
    }
    const peerUrl = `http://${pod}.${peerHostSuffix}:${String(peerPort)}`;
    const member = { name: pod, peerUrl };
    const keyFile = flags.encryptionKeyFile;
    const options = { open, key, sha256, keyFile, dataFolder: dataDir, clusterUid, member, dependencies };
    const outcome = await (flags.replace === true
      ? prepareReplacement(options, flags.highestObservedRevision)
      : restoreFetch({
          ...options,
          seenRevision: flags.bumpRevision ? (flags.highestObservedRevision ?? 0) : undefined,
        }));
    if (outcome.kind === "Owned") {
      dependencies.log(`the volume at ${dataDir} already belongs to a member: leaving it unchanged`);
      return { ok: true, command: "restore-fetch", outcome: "Owned" };
    }
    return { ok: true, command: "restore-fetch", outcome: "Restored", ...outcome.marker };
  });
}
