import { EXTERNAL_FOLDER, parseSnapshotKey } from "#/operator/types/backup/backup-layout.ts";
import { VOLUME_SCHEME } from "#/operator/types/backup/manifest.ts";
import { findCondition, timestamp, type Condition } from "#/operator/types/condition.ts";
import { HIGHEST_REVISION_VARIABLE } from "#/operator/types/names.ts";
import { REVISION_BUMP } from "#/operator/types/restore/restored-marker.ts";
import type { StoredObject } from "#/test/support/fake-kube/json-object.ts";
import { DEAD_KUBELET } from "#/test/support/fake-kube/execute-request.ts";
import { uploadResult } from "#/test/support/backup/upload-result.ts";
import { APPLIED_INDEX, appliedHistory, lastEntry, revisionOf, type SimulatedMembers } from "./simulated-members.ts";
import { jobFailure, SimulatedStores } from "./simulated-stores.ts";
import type { StoredObjects } from "./stored-objects.ts";

/** The pause before a Job is retried. It is shorter than in Kubernetes, so that a course needs few rounds. */
const BACKOFF_MS = 2000;
const EXTERNAL_ETCD = { clusterId: "e7cd", revisionOffset: 0 };

interface JobSpec {
  readonly template: {
    readonly metadata: { readonly labels: object };
    readonly spec: {
      readonly containers: readonly [{ readonly name: string; readonly command: readonly string[] }];
      readonly volumes: readonly { readonly persistentVolumeClaim?: { readonly claimName: string } }[];
    };
  };
}

/** The result that a Job writes when it exits. */
interface TerminationMessage {
  readonly ok: boolean;
  readonly command?: string;
  readonly key?: string;
  readonly [field: string]: unknown;
}

/** Returns the value of a flag in a command line, or an empty string if the flag is missing. */
export function flagValue(command: readonly string[] | undefined, name: string): string {
  return command?.find((argument) => argument.startsWith(`--${name}=`))?.slice(name.length + 3) ?? "";
}

/** Returns the member's claim among a pod's volumes. It follows the store's. */
function lastClaimName(volumes: JobSpec["template"]["spec"]["volumes"]): string {
  return volumes.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim ?? []).at(-1)?.claimName ?? "";
}

/**
 * Simulates backup and restore Jobs. Each Job creates a pod, which works on an in-memory store and reports its result.
 */
export class SimulatedJobs {
  readonly stores = new SimulatedStores();
  /** The number of snapshots uploaded so far. Tests use it to detect a backup that is taken twice. */
  snapshotsUploaded = 0;
  /** Whether fetching a snapshot into a volume fails because the snapshot is damaged. */
  isFetchDamaged = false;
  /** The error code with which Jobs that read a volume fail. */
  volumeFailure: "VolumeUnreadable" | "StoreRefused" | undefined;
  /** The error code with which rehearsals fail. A rehearsal is a trial restore of a backup. */
  rehearsalFailure: string | undefined;
  /** The next Job whose name matches loses its node, and Kubernetes evicts its running pod. */
  losesNode: RegExp | undefined;
  readonly #objects: StoredObjects;
  readonly #members: SimulatedMembers;
  readonly #nowMs: () => number;
  /** The result of each search for the latest backup, by the UID of its pod. */
  readonly #searches = new Map<string, TerminationMessage | undefined>();

  constructor(objects: StoredObjects, members: SimulatedMembers, nowMs: () => number) {
    this.#objects = objects;
    this.#members = members;
    this.#nowMs = nowMs;
  }

  step(): string | undefined {
    for (const job of this.#objects.list("jobs")) {
      const status = (job["status"] ?? {}) as { readonly conditions?: readonly Condition[] };
      const pod = this.#findPod(job);
      const hasFailed = (pod?.["status"] as { readonly phase?: string } | undefined)?.phase === "Failed";
      if (job.metadata.deletionTimestamp !== undefined && !pod) {
        this.#objects.patch("jobs", job.metadata.name, { metadata: { finalizers: [] } });
        return `${job.metadata.name} is gone`;
      }
      const completedAt = findCondition(status.conditions, "Complete")?.lastTransitionTime ?? "";
      const isExpired = this.#nowMs() >= Date.parse(completedAt) + job.spec?.ttlSecondsAfterFinished * 1000;
      if (isExpired && job.metadata.deletionTimestamp === undefined) {
        this.#objects.delete("jobs", job.metadata.name);
        return `${job.metadata.name} has expired`;
      }
      // A Job with a pod failure policy replaces a pod only once it has stopped.
      const isStranded = pod?.metadata.finalizers?.includes(DEAD_KUBELET) === true;
      if (status.conditions || isStranded) continue;
      const event = hasFailed ? this.#retry(job, pod) : this.#advance(job);
      if (event !== undefined) return event;
    }
    return undefined;
  }

  /** Replaces a pod whose failure may be transient, until the Job's retries are used up. */
  #retry({ metadata: { name }, spec, status }: StoredObject, pod: StoredObject): string | undefined {
    const { message = "{}", finishedAt } = pod.status.containerStatuses?.[0].state.terminated ?? {};
    if (!JSON.parse(message).error?.retryable || this.#nowMs() < Date.parse(finishedAt) + BACKOFF_MS) return undefined;
    const failed = (status?.failed ?? 0) + 1;
    const lastTransitionTime = timestamp(this.#nowMs());
    const conditions = [{ type: "Failed", status: "True", reason: "BackoffLimitExceeded", lastTransitionTime }];
    const hasEnded = failed > spec.backoffLimit;
    this.#objects.setStatus("jobs", name, { failed, ...(hasEnded && { conditions }) });
    if (!hasEnded) this.#objects.delete("pods", pod.metadata.name);
    return `${name} ${hasEnded ? "has failed" : "is retried"}`;
  }

  #advance(job: StoredObject): string | undefined {
    const { name, uid } = job.metadata;
    const { template } = job["spec"] as JobSpec;
    const pod = this.#findPod(job);
    if (!pod) {
      const owner = { apiVersion: "batch/v1", kind: "Job", name, uid, controller: true };
      // A stranded pod of an earlier Job keeps its name.
      const suffix = this.#objects.find("pods", `${name}-abcde`) ? "fghij" : "abcde";
      const metadata = { ...template.metadata, name: `${name}-${suffix}`, ownerReferences: [owner] };
      this.#objects.create("pods", { apiVersion: "v1", kind: "Pod", metadata, spec: template.spec });
      if (this.losesNode?.test(name)) this.#strand(metadata.name, template.spec.containers[0].name);
      return `a pod of ${name} is created`;
    }
    const lastTransitionTime = timestamp(this.#nowMs());
    const { phase } = (pod["status"] ?? {}) as { readonly phase?: string };
    if (phase !== "Succeeded") {
      const [container] = template.spec.containers;
      const result = this.#run(pod, template.spec);
      if (!result) return undefined;
      const message = JSON.stringify(result);
      const exitCode = result.ok ? 0 : 1;
      const reason = result.ok ? "Completed" : "Error";
      const state = { terminated: { exitCode, reason, message, finishedAt: lastTransitionTime } };
      const status = {
        phase: result.ok ? "Succeeded" : "Failed",
        containerStatuses: [{ name: container.name, state }],
      };
      this.#objects.setStatus("pods", pod.metadata.name, status);
      return `${pod.metadata.name} has exited`;
    }
    const complete = { type: "Complete", status: "True", reason: "Completed", message: "", lastTransitionTime };
    this.#objects.setStatus("jobs", name, { succeeded: 1, conditions: [complete] });
    return `${name} is complete`;
  }

  #strand(pod: string, container: string): void {
    this.losesNode = undefined;
    this.#objects.patch("pods", pod, { metadata: { finalizers: [DEAD_KUBELET] }, spec: { nodeName: "dead" } });
    const containerStatuses = [{ name: container, state: { running: {} } }];
    this.#objects.setStatus("pods", pod, { phase: "Running", containerStatuses });
    this.#objects.delete("pods", pod);
  }

  #findPod({ metadata: { uid } }: StoredObject): StoredObject | undefined {
    return this.#objects.list("pods").find(({ metadata }) => metadata.ownerReferences?.[0]?.uid === uid);
  }

  /** Returns undefined while the command is still running. */
  #run(pod: StoredObject, spec: JobSpec["template"]["spec"]): TerminationMessage | undefined {
    const [{ name, command }] = spec.containers;
    const [store, key] = [flagValue(command, "store"), flagValue(command, "key")];
    if (name === "restore") return command.includes("rehearse") ? this.#rehearse(spec) : this.#restore(spec);
    // The Job that b60c2525 has started runs until it is deleted.
    if (name === "append") return undefined;
    const failure = this.stores.failure(store, name === "upload" ? "Write" : "Read");
    if (failure) return failure;
    if (name === "upload") return this.#upload(spec);
    if (name === "find") return this.#search(pod, command);
    if (name === "delete") {
      this.stores.snapshots.delete(key);
      return { ok: true, command: "backup-delete", key };
    }
    const { manifest } = this.stores.find(store, key) ?? {};
    return manifest ? { ...manifest, command: "backup-verify" } : notFound(key);
  }

  #search(pod: StoredObject, command: readonly string[]): TerminationMessage | undefined {
    const { uid } = pod.metadata;
    const [store, namespace, cluster] = ["store", "namespace", "cluster"].map((flag) => flagValue(command, flag));
    const clusterUid = flagValue(command, "cluster-uid") || undefined;
    if (this.#searches.has(uid)) return this.#searches.get(uid);
    this.#searches.set(uid, undefined);
    void this.stores
      .findLatest(store, { namespace, cluster, clusterUid })
      .then((found) => this.#searches.set(uid, found));
    return undefined;
  }

  /** A rehearsal only reports a result, and changes no volume. */
  #rehearse(spec: JobSpec["template"]["spec"]): TerminationMessage {
    if (this.rehearsalFailure !== undefined)
      return { ok: false, error: { code: this.rehearsalFailure, message: "the cause", retryable: false } };
    const { snapshot, failure } = this.#fetch(spec);
    const readyAt = new Date(this.#nowMs()).toISOString();
    return failure ?? { ok: true, command: "rehearse", revision: snapshot.manifest.revision, readyAt };
  }

  #fetch({ initContainers }: JobSpec["template"]["spec"]) {
    const [store, key] = ["store", "key"].map((flag) => flagValue(initContainers[0].command, flag));
    const snapshot = this.stores.find(store, key);
    return { snapshot, failure: this.stores.failure(store, "Read") ?? (snapshot ? undefined : notFound(key)) };
  }

  /**
   * Restores into the mounted volume, unless the volume holds a member's data. With `--replace`, prepares the restored
   * data next to the existing data instead.
   */
  #restore(spec: JobSpec["template"]["spec"]): TerminationMessage {
    if (this.isFetchDamaged) return jobFailure("Damaged", "the snapshot is damaged: page 7");
    const { snapshot, failure } = this.#fetch(spec);
    if (failure) return failure;
    const [{ claimName }] = spec.volumes.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim ?? []);
    const disk = this.#members.disks.get(this.#objects.get("claims", claimName).metadata.uid);
    if (!disk) throw new Error(`${claimName} has no volume`);
    const { command, env } = spec.containers[0];
    const incarnation = flagValue(command, "cluster-uid");
    let { revision } = snapshot.manifest;
    const fetch = spec.initContainers[0].command;
    const highestRevision = Math.max(
      Number(env.find(({ name }) => name === HIGHEST_REVISION_VARIABLE)?.value ?? 0),
      this.stores.highestRevision(flagValue(fetch, "store"), JSON.parse(flagValue(fetch, "revisions-of") || "[]")),
    );
    if (command.includes("--replace")) {
      if (disk.incarnation === incarnation) return { ok: true, command: "restore-fetch", outcome: "Owned" };
      revision = Math.max(revision, revisionOf(disk), highestRevision) + REVISION_BUMP;
      Object.assign(disk, { preparedFor: incarnation, isPromoted: false });
    } else {
      if (disk.memberId !== undefined) return { ok: true, command: "restore-fetch", outcome: "Owned" };
      if (command.includes("--bump-revision")) revision = Math.max(revision, highestRevision) + REVISION_BUMP;
      disk.isRestored = true;
    }
    Object.assign(disk, { snapshot, preparedRevision: revision });
    return { ok: true, command: "restore-fetch", outcome: "Restored", revision };
  }

  #upload({ containers: [{ command }], volumes }: JobSpec["template"]["spec"]): TerminationMessage {
    const flag = (name: string): string => flagValue(command, name);
    const [store, key] = [flag("store"), flag("key")];
    const data = this.#readSource(command, lastClaimName(volumes));
    if (data.error) return data;
    const { raft, history, claimUid, ...fields } = data;
    const time = new Date(this.#nowMs()).toISOString();
    const manifest = uploadResult({
      key,
      clusterName: key.split("/")[1],
      clusterUID: flag("cluster-uid"),
      backupName: flag("backup"),
      clusterID: raft.clusterId,
      memberID: "1",
      revision: raft.revisionOffset + history.length,
      hashKV: 42,
      startedAt: time,
      completedAt: time,
      verifiedAt: time,
      ...(command.includes("--replaced-data") && { replacedData: true }),
      ...(flag("ancestors") && { ancestors: JSON.parse(flag("ancestors")) }),
      ...fields,
    });
    this.stores.snapshots.set(key, { store, manifest, history, raft, claimUid });
    this.snapshotsUploaded++;
    return manifest;
  }

  #readSource(command: readonly string[], claim: string) {
    const target = flagValue(command, "from-archive");
    if (target !== "") return this.stores.readArchive(JSON.parse(target));
    if (parseSnapshotKey(flagValue(command, "key"))?.clusterUid === EXTERNAL_FOLDER)
      return { raft: EXTERNAL_ETCD, history: [], endpoint: flagValue(command, "endpoint") };
    return flagValue(command, "data-dir") === "" ? this.#readMember(command) : this.#readVolume(claim);
  }

  /** A running member's snapshot has only the writes that it has applied. */
  #readMember(command: readonly string[]) {
    for (const endpoint of flagValue(command, "endpoint").split(",")) {
      const [pod] = new URL(endpoint).hostname.split(".");
      const process = this.#members.processes.values().find(({ podName }) => podName === pod);
      const raft = process && this.#members.raftOf(process);
      if (raft?.clusterId !== flagValue(command, "cluster-id") || !raft.find(process.disk.memberId)) continue;
      if (process.disk.refusesToStart || !(command.includes("--alone") || raft.serves(process.disk.memberId))) continue;
      const history = appliedHistory(process.disk);
      return {
        raft,
        history,
        endpoint,
        raftTerm: lastEntry(process.disk).term,
        raftIndex: APPLIED_INDEX + history.length,
      };
    }
    return jobFailure("NoHealthyMember", "no member has provided a snapshot");
  }

  /** The snapshot of a volume has the whole log, unless that is torn. */
  #readVolume(claim: string) {
    const disk = this.#members.disks.get(this.#objects.find("claims", claim)?.metadata.uid);
    const code = this.volumeFailure ?? (disk?.isUnreadable ? "VolumeUnreadable" : undefined);
    if (code !== undefined) return jobFailure(code, "block 7 is bad");
    if (!disk?.raft) return jobFailure("VolumeEmpty", "the volume has no data");
    const { raft, claimUid, history: all = [], tornWrites } = disk;
    const history = all.slice(0, Math.max(0, all.length - (tornWrites ?? 0)));
    const { term: raftTerm, index: raftIndex } = lastEntry({ ...disk, history });
    const trouble = tornWrites !== undefined && { logTrouble: "its log is torn" };
    return { raft, history, claimUid, endpoint: `${VOLUME_SCHEME}${claim}`, raftTerm, raftIndex, ...trouble };
  }
}

function notFound(key: string): TerminationMessage {
  return jobFailure("BackupNotFound", `${key} does not exist`);
}
