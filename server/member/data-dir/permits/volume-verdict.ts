import { hexId } from "../../../lib/base/ids.ts";
import type { GrantedOwner, OwnerFile, StartedOwner } from "./owner-file.ts";
import type { RestoredMarker } from "../restore/restored-marker.ts";

/** The pod that currently mounts the volume. */
export interface Pod {
  readonly clusterUid: string;
  readonly podName: string;
  readonly podUid: string;
}

/** The result of reading a metadata file on a volume. */
export type VolumeFile<T> =
  | { readonly kind: "absent" }
  | { readonly kind: "present"; readonly content: T }
  | { readonly kind: "unreadable"; readonly reason: string };

/** A summary of a volume's contents. */
export interface VolumeContents {
  readonly owner: VolumeFile<OwnerFile>;
  readonly restored: VolumeFile<RestoredMarker>;
  /** "whole" means that there is a WAL. "partial" means that there is member data, but no WAL. */
  readonly data: "none" | "partial" | "whole";
  /**
   * The `restored.json` of new data that an in-place restore has prepared. That data has not yet replaced the existing
   * data.
   */
  readonly preparedRestore?: RestoredMarker;
  /** Present if the member has recorded that it holds entries which its primary has lost. */
  readonly isDiverged?: true;
}

/**
 * The state of a volume, as reported to the operator. A permit is the operator's single-use permission for a pod to
 * start a member on the volume.
 *
 * - Empty: no member of this cluster has used the data. The volume may hold restored data.
 * - Granted: a permit was accepted, but the member has not started.
 * - Owned: the member has started, and its WAL exists.
 * - Lost: the member has started, but its WAL is missing.
 * - Foreign: the volume belongs to another pod or cluster, or its owner is unknown.
 */
export type VolumeState = "Empty" | "Granted" | "Owned" | "Lost" | "Foreign";

/** The action that a pod takes on its volume. */
export type VolumeVerdict =
  /** The existing member resumes. */
  | { readonly kind: "serve"; readonly owner: StartedOwner }
  /** The pod has a permit, and repeats a first start that never reached a peer. */
  | { readonly kind: "begin"; readonly owner: GrantedOwner }
  | { readonly kind: "wait"; readonly volume: Exclude<VolumeState, "Owned">; readonly message: string };

/**
 * Decides what a pod does with its volume. In any uncertain case, the pod waits for the operator. Waiting only reduces
 * availability, whereas bootstrapping twice or starting under an old member ID can lose data.
 */
export function decideVolumeAction(pod: Pod, contents: VolumeContents): VolumeVerdict {
  const { owner, data } = contents;
  if (hasPreparedRestore(pod, contents)) {
    const backup = contents.preparedRestore?.backup ?? "";
    return waitVerdict("Empty", `waiting for a Restore permit to replace the volume's data with data from ${backup}`);
  }
  switch (owner.kind) {
    case "unreadable":
      return foreignVerdict(`owner.json cannot be read (${owner.reason}), so the volume's owner is unknown`);
    case "absent":
      return decideUnowned(pod, contents);
    case "present": {
      const file = owner.content;
      const mismatch = ownerMismatch(pod, file);
      if (mismatch !== undefined) return foreignVerdict(mismatch);
      if (file.state === "granted") return decideGranted(pod, file, contents);
      if (data === "whole") return { kind: "serve", owner: file };
      const { selfId, clusterId } = file.member;
      return waitVerdict(
        "Lost",
        `member ${hexId(selfId)} of cluster ${hexId(clusterId)} ran here and its WAL is lost, so it must be ` +
          "replaced; waiting for a permit with a new member ID",
      );
    }
  }
}

/** Checks whether a restore has filled the volume for this pod's cluster. */
export function isRestored(pod: Pod, { restored, data }: VolumeContents): boolean {
  return restored.kind === "present" && restored.content.clusterUid === pod.clusterUid && data === "whole";
}

/**
 * Checks whether an in-place restore has prepared data for this pod's cluster, and that cluster does not own the volume
 * yet.
 */
export function hasPreparedRestore(pod: Pod, { owner, preparedRestore }: VolumeContents): boolean {
  const isOwnedByCluster = owner.kind === "present" && owner.content.permit.clusterUid === pod.clusterUid;
  return preparedRestore?.clusterUid === pod.clusterUid && !isOwnedByCluster;
}

/**
 * Returns the owner file if an Adopt permit can transfer the volume to this EtcdCluster. The volume must belong to the
 * pod of the same name in another EtcdCluster, and a member must have run on it or been about to join. After the
 * adoption, that member resumes or is replaced like any other.
 */
export function adoptableOwner(pod: Pod, contents: VolumeContents): OwnerFile | undefined {
  const { owner } = contents;
  if (owner.kind !== "present" || hasPreparedRestore(pod, contents)) return undefined;
  const { content } = owner;
  const { clusterUid, podName, mode } = content.permit;
  const isFromOtherCluster = clusterUid !== pod.clusterUid && podName === pod.podName;
  return isFromOtherCluster && (content.state === "started" || mode === "Join") ? content : undefined;
}

function decideGranted(pod: Pod, owner: GrantedOwner, contents: VolumeContents): VolumeVerdict {
  const { podUid, mode } = owner.permit;
  if (mode === "Restore" && !isRestored(pod, contents)) {
    return waitVerdict(
      "Granted",
      "a Restore permit was issued, but the restored data is missing; waiting for another permit",
    );
  }
  if (podUid === pod.podUid) return { kind: "begin", owner };
  return waitVerdict(
    "Granted",
    `a ${mode} permit was issued to pod ${podUid}, which never joined the cluster; this is pod ` +
      `${pod.podUid}, waiting for its own permit`,
  );
}

function decideUnowned(pod: Pod, contents: VolumeContents): VolumeVerdict {
  const { restored, data } = contents;
  if (restored.kind === "unreadable") return foreignVerdict(`restored.json cannot be read (${restored.reason})`);
  if (restored.kind === "absent") {
    return data === "none"
      ? waitVerdict("Empty", "the volume is empty; waiting for a permit from the operator")
      : foreignVerdict("the volume holds member data but no owner.json, so its owner is unknown");
  }
  const { clusterUid, backup } = restored.content;
  if (clusterUid !== pod.clusterUid) {
    return foreignVerdict(
      `the volume was restored for cluster ${clusterUid}, but this pod belongs to ${pod.clusterUid}`,
    );
  }
  switch (data) {
    case "none":
      return waitVerdict(
        "Empty",
        `restored.json names ${backup}, but the volume has no data yet; waiting for a permit`,
      );
    case "partial":
      return foreignVerdict(`restored.json names ${backup}, but the restored data has no WAL`);
    case "whole":
      return waitVerdict("Empty", `the volume was restored from ${backup}; waiting for a Restore permit`);
  }
}

function ownerMismatch(pod: Pod, { permit }: OwnerFile): string | undefined {
  if (permit.clusterUid === pod.clusterUid && permit.podName === pod.podName) return undefined;
  return (
    `the volume belongs to pod ${permit.podName} of cluster ${permit.clusterUid}, but this is pod ` +
    `${pod.podName} of cluster ${pod.clusterUid}`
  );
}

function foreignVerdict(reason: string): VolumeVerdict {
  return waitVerdict("Foreign", `${reason}; the volume is left untouched`);
}

function waitVerdict(volume: Exclude<VolumeState, "Owned">, message: string): VolumeVerdict {
  return { kind: "wait", volume, message };
}
