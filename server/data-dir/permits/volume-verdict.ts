import { hexId } from "../../base/ids.ts";
import type { GrantedOwner, OwnerFile, StartedOwner } from "./owner-file.ts";
import type { RestoredMarker } from "../restore/restored-marker.ts";

/** The pod that has the volume now. */
export interface Pod {
  readonly clusterUid: string;
  readonly podName: string;
  readonly podUid: string;
}

/** A small file in a volume: there, absent, or damaged. */
export type VolumeFile<T> =
  | { readonly kind: "absent" }
  | { readonly kind: "present"; readonly content: T }
  | { readonly kind: "unreadable"; readonly reason: string };

/** What lies in a volume, at a glance. */
export interface VolumeContents {
  readonly owner: VolumeFile<OwnerFile>;
  readonly restored: VolumeFile<RestoredMarker>;
  /** "whole" has a log; "partial" has something, but no log. */
  readonly data: "none" | "partial" | "whole";
  /** What a restore in place has made beside all that, and has yet to take its place. */
  readonly prepared?: RestoredMarker;
}

/** A volume in a word, for the operator. */
export type VolumeState = "Empty" | "Granted" | "Owned" | "Lost" | "Foreign";

/** What may be done with a volume. */
export type VolumeVerdict =
  /** The member in it goes on. */
  | { readonly kind: "serve"; readonly owner: StartedOwner }
  /** A first start that nobody has heard of is begun again. */
  | { readonly kind: "begin"; readonly owner: GrantedOwner }
  | { readonly kind: "wait"; readonly volume: Exclude<VolumeState, "Owned">; readonly message: string };

/**
 * Decides what becomes of a volume when a pod finds it. Whatever is not certain waits for the operator: a member that
 * waits costs availability, one that starts twice or under an old id costs data.
 */
export function decideVolumeAction(pod: Pod, contents: VolumeContents): VolumeVerdict {
  const { owner, data } = contents;
  if (hasPreparedRestore(pod, contents)) {
    const backup = contents.prepared?.backup ?? "";
    return wait("Empty", `waiting for a Restore permit to replace the volume's data with data from ${backup}`);
  }
  switch (owner.kind) {
    case "unreadable":
      return foreign(`owner.json cannot be read (${owner.reason}), so the volume's owner is unknown`);
    case "absent":
      return decideUnowned(pod, contents);
    case "present": {
      const file = owner.content;
      const mismatch = ownerMismatch(pod, file);
      if (mismatch !== undefined) return foreign(mismatch);
      if (file.state === "granted") return decideGranted(pod, file, contents);
      if (data === "whole") return { kind: "serve", owner: file };
      const { selfId, clusterId } = file.member;
      return wait(
        "Lost",
        `member ${hexId(selfId)} of cluster ${hexId(clusterId)} ran here and its WAL is lost, so it must be ` +
          "replaced; waiting for a permit with a new member ID",
      );
    }
  }
}

/** Whether a restore has filled the volume, for this pod's cluster. */
export function isRestored(pod: Pod, { restored, data }: VolumeContents): boolean {
  return restored.kind === "present" && restored.content.clusterUid === pod.clusterUid && data === "whole";
}

/** Whether a restore in place has made data for this pod's cluster, which has none in the volume yet. */
export function hasPreparedRestore(pod: Pod, { owner, prepared }: VolumeContents): boolean {
  const isOwnedByCluster = owner.kind === "present" && owner.content.permit.clusterUid === pod.clusterUid;
  return prepared?.clusterUid === pod.clusterUid && !isOwnedByCluster;
}

/**
 * What an Adopt permit makes this EtcdCluster's: the volume of the same pod of another one, if a member ran there, or was to
 * join. Its member goes on, or is replaced, as if it had always been here.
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
    return wait("Granted", "a Restore permit was issued, but the restored data is missing; waiting for another permit");
  }
  if (podUid === pod.podUid) return { kind: "begin", owner };
  return wait(
    "Granted",
    `a ${mode} permit was issued to pod ${podUid}, which never joined the cluster; this is pod ` +
      `${pod.podUid}, waiting for its own permit`,
  );
}

function decideUnowned(pod: Pod, contents: VolumeContents): VolumeVerdict {
  const { restored, data } = contents;
  if (restored.kind === "unreadable") return foreign(`restored.json cannot be read (${restored.reason})`);
  if (restored.kind === "absent") {
    return data === "none"
      ? wait("Empty", "the volume is empty; waiting for a permit from the operator")
      : foreign("the volume holds member data but no owner.json, so its owner is unknown");
  }
  const { clusterUid, backup } = restored.content;
  if (clusterUid !== pod.clusterUid) {
    return foreign(`the volume was restored for cluster ${clusterUid}, but this pod belongs to ${pod.clusterUid}`);
  }
  switch (data) {
    case "none":
      return wait("Empty", `restored.json names ${backup}, but the volume has no data yet; waiting for a permit`);
    case "partial":
      return foreign(`restored.json names ${backup}, but the restored data has no WAL`);
    case "whole":
      return wait("Empty", `the volume was restored from ${backup}; waiting for a Restore permit`);
  }
}

function ownerMismatch(pod: Pod, { permit }: OwnerFile): string | undefined {
  if (permit.clusterUid === pod.clusterUid && permit.podName === pod.podName) return undefined;
  return (
    `the volume belongs to pod ${permit.podName} of cluster ${permit.clusterUid}, but this is pod ` +
    `${pod.podName} of cluster ${pod.clusterUid}`
  );
}

function foreign(reason: string): VolumeVerdict {
  return wait("Foreign", `${reason}; the volume is left untouched`);
}

function wait(volume: Exclude<VolumeState, "Owned">, message: string): VolumeVerdict {
  return { kind: "wait", volume, message };
}
