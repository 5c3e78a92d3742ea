import type { EtcdCluster } from "../../../../operator/types/cluster/etcd-cluster.ts";
import type { JobResult } from "../../../../operator/types/jobs/job-result.ts";
import { findCondition, isTrue, timestamp, type Condition } from "../../../../operator/types/condition.ts";
import { HIGHEST_REVISION_VARIABLE } from "../../../../operator/types/names.ts";
import { REVISION_BUMP } from "../../../../operator/types/restore/restored-marker.ts";
import type { StoredObject } from "../../../support/fake-kube/json-object.ts";
import { DEAD_KUBELET } from "../../../support/fake-kube/execute-request.ts";
import { uploadResult } from "../../../support/backup/upload-result.ts";
import { SimulatedArchives } from "./simulated-archives.ts";
import { APPLIED_INDEX, revisionOf, type SimulatedMembers } from "./simulated-members.ts";
import type { StoredObjects } from "./stored-objects.ts";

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
  /** Keys of the snapshots that are stored. */
  readonly stored = new Set<string>();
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
  readonly archives = new SimulatedArchives();
  readonly #objects: StoredObjects;
  readonly #members: SimulatedMembers;
  readonly #nowMs: () => number;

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
      if (isTrue(status.conditions, "Complete") || hasFailed || isStranded || this.#isStuck(pod)) continue;
      return this.#advance(job);
    }
    return undefined;
  }

  #advance(job: StoredObject): string {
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
      else if (template.spec.containers[0].name === "append") this.#holdAppend(metadata.name);
      return `a pod of ${name} is created`;
    }
    const lastTransitionTime = timestamp(this.#nowMs());
    const { phase } = (pod["status"] ?? {}) as { readonly phase?: string };
    if (phase !== "Succeeded") {
      const [container] = template.spec.containers;
      const result =
        container.name === "restore" ? this.#restore(template.spec) : this.#runBackupCommand(template.spec);
      const message = JSON.stringify(result);
      const exitCode = result.ok ? 0 : 1;
      const state = { terminated: { exitCode, reason: result.ok ? "Completed" : "Error", message } };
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

  #holdAppend(pod: string): void {
    const running = { phase: "Running", containerStatuses: [{ name: "append", state: { running: {} } }] };
    const pending = { phase: "Pending", conditions: [{ type: "PodScheduled", status: "False" }] };
    const { stuckAs } = this.archives;
    if (stuckAs) this.#objects.setStatus("pods", pod, stuckAs === "Running" ? running : pending);
  }

  #isStuck(pod: StoredObject | undefined): boolean {
    const { phase = "" } = (pod?.["status"] ?? {}) as { readonly phase?: string };
    return this.archives.stuckAs !== undefined && ["Pending", "Running"].includes(phase);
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

  /**
   * Restores into the mounted volume, unless the volume holds a member's data. With `--replace`, prepares the restored
   * data next to the existing data instead. A rehearsal only reports a result, and changes no volume.
   */
  #restore({ volumes, containers }: JobSpec["template"]["spec"]): TerminationMessage {
    if (containers[0].command.includes("rehearse")) {
      if (this.rehearsalFailure !== undefined)
        return { ok: false, error: { code: this.rehearsalFailure, message: "the cause", retryable: false } };
      return { ok: true, command: "rehearse", revision: 900, readyAt: new Date(this.#nowMs()).toISOString() };
    }
    if (this.isFetchDamaged) {
      const error = { code: "Damaged", message: "the snapshot is damaged: page 7", retryable: false };
      return { ok: false, command: "restore-fetch", error };
    }
    const mounted = volumes.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim ?? [])[0];
    const claim = this.#objects.get("claims", mounted?.claimName ?? "");
    const disk = this.#members.disks.get(claim.metadata.uid);
    if (!disk) throw new Error(`${claim.metadata.name} has no volume`);
    const { command, env } = containers[0];
    if (command.includes("--replace")) {
      const highestRevision = Number(env.find(({ name }) => name === HIGHEST_REVISION_VARIABLE).value);
      const revision = Math.max(900, revisionOf(disk), highestRevision) + REVISION_BUMP;
      Object.assign(disk, { preparedFor: flagValue(command, "cluster-uid"), preparedRevision: revision });
      return { ok: true, command: "restore-fetch", outcome: "Restored", revision };
    }
    if (disk.memberId !== undefined) return { ok: true, command: "restore-fetch", outcome: "Owned" };
    disk.isRestored = true;
    return { ok: true, command: "restore-fetch", outcome: "Restored", revision: 900 };
  }

  #runBackupCommand({ containers, volumes }: JobSpec["template"]["spec"]): TerminationMessage {
    const [{ name, command }] = containers;
    const flag = (flagName: string): string => flagValue(command, flagName);
    const key = flag("key");
    if (name === "append")
      return { ...this.archives.append(flag("store"), lastClaimName(volumes), Number(flag("committed-revision"))) };
    if (name === "check") return { ok: true, command: "backup-verify", key };
    if (name === "find") {
      const prefix = `${flag("namespace")}/${flag("cluster")}/`;
      const found = [...this.stored].findLast((storedKey) => storedKey.startsWith(prefix)) ?? "";
      return { ok: true, command: "backup-find", key: found, sha256: "ab".repeat(32), revision: 900, others: [] };
    }
    if (name === "delete") {
      this.stored.delete(key);
      return { ok: true, command: "backup-delete", key };
    }
    if (flag("data-dir") !== "" && this.volumeFailure !== undefined)
      return { ok: false, error: { code: this.volumeFailure, message: "block 7 is bad", retryable: false } };
    this.stored.add(key);
    this.snapshotsUploaded++;
    const result = this.#uploadResult(key, flag("backup"), flag("cluster-uid"), flag("endpoint").split(",")[0] ?? "");
    const { revisionOffset = 0 } = this.#members.allRafts.find(({ clusterId }) => clusterId === result.clusterID) ?? {};
    const raftIndex = APPLIED_INDEX + this.#unappliedEntries(volumes);
    return { ...result, revision: result.revision + revisionOffset, raftIndex };
  }

  /** Returns the number of entries that only a Job that mounts a member's volume can read. */
  #unappliedEntries(volumes: JobSpec["template"]["spec"]["volumes"]): number {
    const uid = this.#objects.find("claims", lastClaimName(volumes))?.metadata.uid;
    return this.#members.disks.get(uid ?? "")?.unappliedEntries ?? 0;
  }

  #uploadResult(key: string, backupName: string, clusterUID: string, endpoint: string): JobResult {
    const [, clusterName = ""] = key.split("/");
    const timeText = new Date(this.#nowMs()).toISOString();
    return uploadResult({
      key,
      clusterName,
      clusterUID,
      backupName,
      clusterID:
        (this.#objects.find("clusters", clusterName) as unknown as EtcdCluster | undefined)?.status?.clusterID ??
        this.#members.rafts.get(clusterUID)?.clusterId ??
        "",
      memberID: "1",
      endpoint,
      hashKV: 42,
      startedAt: timeText,
      completedAt: timeText,
      verifiedAt: timeText,
    });
  }
}
