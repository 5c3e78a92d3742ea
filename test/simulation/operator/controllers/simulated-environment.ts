import { podEtcdRelease } from "#/operator/resources/pod/etcd-release.ts";
import { hasJumpHold } from "#/operator/resources/pod/jump-hold.ts";
import { mountsPolicy } from "#/operator/resources/pod/policy-mount.ts";
import { LABELS, ordinalOfPod, podName, POLICY_FILE_KEY, policyConfigName } from "#/operator/types/names.ts";
import { quantityValue } from "#/operator/types/schema/quantity.ts";
import { isTrue, timestamp, type Condition } from "#/operator/types/condition.ts";
import type { StoredObject } from "#/test/support/fake-kube/json-object.ts";
import { flagValue, SimulatedJobs } from "./simulated-jobs.ts";
import { IMAGE_WITHOUT_HOLD, type SimulatedMembers } from "./simulated-members.ts";
import { SimulatedNodes } from "./simulated-nodes.ts";
import { NAMESPACE, type StoredObjects } from "./stored-objects.ts";
import { parseAutoCompaction } from "#/server/process/config/features/auto-compaction.ts";

/** A finalizer that keeps a deleted object until it is out of use. It models kubelets and PVC protection. */
const IN_USE_FINALIZER = "simulation/in-use";

interface StatefulSetSpec {
  readonly replicas: number;
  readonly template: {
    readonly metadata: { readonly labels: object; readonly annotations: object };
    readonly spec: { readonly containers: readonly { readonly image: string; readonly command: readonly string[] }[] };
  };
  readonly volumeClaimTemplates: readonly [{ readonly metadata: { readonly labels: object }; readonly spec: object }];
}

/** Details of the simulated pods that do not affect their behavior. */
export interface PodDetails {
  /** The prefix of every pod IP address. */
  readonly network: string;
  /** Padding as large as the data that a kubelet writes to a pod, for tests that measure memory. */
  readonly podFiller: string;
}

const DEFAULT_POD_DETAILS: PodDetails = { network: "10.0", podFiller: "" };

/** An image whose name contains this string cannot be pulled. */
export const BAD_IMAGE = "missing";
/** A StorageClass whose claims are never bound. */
export const BAD_CLASS = "missing";
/** A StorageClass that accepts every expansion and performs none. */
export const NON_EXPANDING_CLASS = "rigid";
/** An image whose name contains this string exits immediately. */
export const CRASHING_IMAGE = "crashing";
/** An image whose name contains this string writes format 2, and exits on a volume that a current image has used. */
export const IMAGE_WITH_OLD_FORMAT = "oldformat";
const NEWER_FORMAT_LINE = JSON.stringify({
  msg: "data directory /var/lib/kvorum has format 5, written by a newer release",
});

/**
 * Simulates the operator's environment, one event at a time: the StatefulSet controller, the kubelets, the Jobs and the
 * members.
 */
export class SimulatedEnvironment {
  readonly jobs: SimulatedJobs;
  readonly nodes: SimulatedNodes;
  /** The number of member pods created so far. Tests use it to detect unnecessary restarts. */
  podsCreated = 0;
  /** UIDs of the claims whose pods crash on every start. */
  readonly crashing = new Set<string>();
  /** UIDs of the claims whose volumes cannot be mounted. */
  readonly unmountable = new Set<string>();
  /** The provider rounds each new volume up to this size. */
  smallestVolume = "0";
  /** Whether the kubelets copy a changed ConfigMap into the running pods. */
  updatesMounts = true;
  readonly #objects: StoredObjects;
  readonly #members: SimulatedMembers;
  readonly #nowMs: () => number;
  readonly #podDetails: PodDetails;
  #addressCount = 0;

  constructor(
    objects: StoredObjects,
    members: SimulatedMembers,
    nowMs: () => number,
    podDetails: PodDetails = DEFAULT_POD_DETAILS,
  ) {
    this.#podDetails = podDetails;
    this.#objects = objects;
    this.#members = members;
    this.#nowMs = nowMs;
    this.jobs = new SimulatedJobs(objects, members, nowMs);
    this.nodes = new SimulatedNodes(objects, members);
  }

  /** Executes the next event and returns its description. Returns undefined if there is nothing to do. */
  step(): string | undefined {
    return (
      this.#members.step() ??
      this.#stepPods((pod) => this.#terminateOrUpdateReadiness(pod)) ??
      this.#protectClaims() ??
      this.#releaseClaims() ??
      this.#expandClaims() ??
      this.#stepStatefulSets() ??
      this.#stepPods((pod) => this.nodes.stepPod(pod)) ??
      this.#stepPods((pod) => this.#startPod(pod)) ??
      this.#updatePolicyFiles() ??
      this.jobs.step()
    );
  }

  /** Calls `stepPod` for each member pod, highest ordinal first, until a call returns an event. */
  #stepPods(stepPod: (pod: StoredObject) => string | undefined): string | undefined {
    for (const pod of this.#objects.list("pods").toReversed()) {
      if (pod.metadata.labels?.[LABELS.component] !== "member") continue;
      const event = stepPod(pod);
      if (event !== undefined) return event;
    }
    return undefined;
  }

  #terminateOrUpdateReadiness(pod: StoredObject): string | undefined {
    if (!this.nodes.hasKubelet(pod)) return undefined;
    const { name, uid, deletionTimestamp } = pod.metadata;
    const process = this.#members.processOf(uid);
    if (deletionTimestamp !== undefined) {
      if (process) {
        this.#members.processes.delete(process.ip);
        return `${name} stops`;
      }
      this.#objects.patch("pods", name, { metadata: { finalizers: [] } });
      return `${name} is gone`;
    }
    const isReady = this.#members.isReady(uid);
    if (!process || isReady === isTrue(conditionsOf(pod), "Ready")) return undefined;
    this.#objects.setStatus("pods", name, { conditions: [this.#readyCondition(isReady)] });
    return `${name} is ${isReady ? "" : "not "}ready`;
  }

  /** Protects and provisions a claim that the StatefulSet controller did not create. */
  #protectClaims(): string | undefined {
    for (const { metadata } of this.#objects.list("claims")) {
      if (metadata.finalizers?.includes(IN_USE_FINALIZER) === true || isTerminating(metadata)) continue;
      this.#objects.patch("claims", metadata.name, { metadata: { finalizers: [IN_USE_FINALIZER] } });
      this.#provision(metadata.name);
      return `${metadata.name} has a volume`;
    }
    return undefined;
  }

  #provision(name: string): void {
    const { metadata, spec } = this.#objects.get("claims", name);
    this.#members.disks.set(metadata.uid, { claimUid: metadata.uid });
    if (spec.storageClassName === BAD_CLASS) {
      this.#objects.setStatus("claims", name, { phase: "Pending" });
      this.warn(name, "ProvisioningFailed", `storageclass.storage.k8s.io "${BAD_CLASS}" not found`);
      return;
    }
    const requested = spec.resources?.requests.storage ?? "1Gi";
    const storage = quantityValue(requested) < quantityValue(this.smallestVolume) ? this.smallestVolume : requested;
    this.#objects.setStatus("claims", name, { phase: "Bound", capacity: { storage } });
  }

  /** Records a warning about a claim, as its provider does. */
  warn(name: string, reason: string, note: string): void {
    const { uid } = this.#objects.get("claims", name).metadata;
    const regarding = { kind: "PersistentVolumeClaim", name, uid };
    const metadata = { name: `${uid}.${reason}` };
    this.#objects.create("events", { kind: "Event", metadata, type: "Warning", reason, note, regarding });
  }

  #expandClaims(): string | undefined {
    for (const { metadata, spec, status } of this.#objects.list("claims")) {
      const storage = spec.resources?.requests.storage;
      const needsExpansion = status?.capacity && quantityValue(status.capacity.storage) < quantityValue(storage);
      if (!needsExpansion || spec.storageClassName === NON_EXPANDING_CLASS) continue;
      this.#objects.setStatus("claims", metadata.name, { capacity: { storage } });
      return `${metadata.name} is expanded`;
    }
    return undefined;
  }

  #releaseClaims(): string | undefined {
    for (const { metadata } of this.#objects.list("claims")) {
      const isUsed =
        this.#objects.find("pods", metadata.name.replace(/^data-/, "")) !== undefined ||
        this.#objects
          .list("pods")
          .some((pod) => JSON.stringify(pod["spec"]).includes(`"claimName":"${metadata.name}"`));
      if (metadata.deletionTimestamp === undefined || isUsed) continue;
      this.#members.disks.delete(metadata.uid);
      this.#objects.patch("claims", metadata.name, { metadata: { finalizers: [] } });
      return `${metadata.name} is gone`;
    }
    return undefined;
  }

  #stepStatefulSets(): string | undefined {
    for (const statefulSet of this.#objects.list("statefulSets")) {
      const { name, generation } = statefulSet.metadata;
      if (isTerminating(statefulSet.metadata)) return this.#orphanPods(statefulSet);
      const adopted = this.#stepPods((pod) => this.#adopt(statefulSet, pod));
      if (adopted !== undefined) return adopted;
      const status = (statefulSet["status"] ?? {}) as { readonly observedGeneration?: number };
      if (status.observedGeneration !== generation) {
        this.#objects.setStatus("statefulSets", name, { observedGeneration: generation });
        return `the template of ${name} is observed`;
      }
      const event = this.#scale(statefulSet);
      if (event !== undefined) return event;
    }
    return undefined;
  }

  /**
   * Models the garbage collector during an orphaning deletion. Each call removes the owner reference from one pod. Once
   * no pod is left, it removes the StatefulSet's finalizer.
   */
  #orphanPods({ metadata: { name, uid } }) {
    const pod = this.#objects.list("pods").find(({ metadata }) => metadata.ownerReferences?.[0]?.uid === uid);
    if (pod) this.#objects.patch("pods", pod.metadata.name, { metadata: { ownerReferences: null } });
    else this.#objects.patch("statefulSets", name, { metadata: { finalizers: [] } });
    return pod ? `${pod.metadata.name} is an orphan` : `${name} is gone`;
  }

  #adopt(statefulSet, { metadata: { name, ownerReferences } }) {
    if (ownerReferences || ordinalOfPod(statefulSet.metadata.name, name) === undefined) return undefined;
    this.#objects.patch("pods", name, { metadata: { ownerReferences: [controllerReference(statefulSet)] } });
    return `${name} is adopted`;
  }

  #scale(statefulSet: StoredObject): string | undefined {
    const { name } = statefulSet.metadata;
    const { replicas } = statefulSet["spec"] as StatefulSetSpec;
    const condemned = this.#objects
      .list("pods")
      .findLast(({ metadata }) => (ordinalOfPod(name, metadata.name) ?? -1) >= replicas && !isTerminating(metadata));
    if (condemned) {
      this.#objects.delete("pods", condemned.metadata.name);
      return `${condemned.metadata.name} is marked for deletion`;
    }
    for (let ordinal = 0; ordinal < replicas; ordinal++) {
      if (this.#objects.find("pods", podName(name, ordinal))) continue;
      this.#createPod(statefulSet, ordinal);
      return `${podName(name, ordinal)} is created`;
    }
    return undefined;
  }

  #createPod(statefulSet: StoredObject, ordinal: number): void {
    const { template, volumeClaimTemplates } = statefulSet["spec"] as StatefulSetSpec;
    const name = podName(statefulSet.metadata.name, ordinal);
    if (!this.#objects.find("claims", `data-${name}`)) {
      const meta = {
        ...volumeClaimTemplates[0].metadata,
        name: `data-${name}`,
        namespace: NAMESPACE,
        finalizers: [IN_USE_FINALIZER],
      };
      const claim = { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: meta };
      this.#objects.create("claims", { ...claim, spec: volumeClaimTemplates[0].spec });
      this.#provision(meta.name);
    }
    const owner = controllerReference(statefulSet);
    const annotations = { ...template.metadata.annotations, filler: this.#podDetails.podFiller };
    const meta = { ...template.metadata, annotations, name, ownerReferences: [owner], finalizers: [IN_USE_FINALIZER] };
    this.#objects.create("pods", { apiVersion: "v1", kind: "Pod", metadata: meta, spec: template.spec });
    this.podsCreated++;
  }

  /** Models the kubelet, which assigns an IP address and starts the process. */
  #startPod(pod: StoredObject): string | undefined {
    const { name, uid, labels } = pod.metadata;
    if (isTerminating(pod.metadata) || this.#members.processOf(uid) || !this.nodes.hasKubelet(pod)) return undefined;
    const { containers } = pod["spec"] as StatefulSetSpec["template"]["spec"];
    if (containers[0]?.image.includes(BAD_IMAGE)) return this.#failImagePull(pod, containers[0].image);
    const claim = this.#objects.get("claims", `data-${name}`);
    const disk = this.#members.disks.get(claim.metadata.uid);
    const cluster = labels?.[LABELS.cluster] ?? "";
    const clusterUid = flagValue(containers[0]?.command, "cluster-uid");
    if (!disk || claim.status?.phase === "Pending") return undefined;
    if (this.unmountable.has(claim.metadata.uid)) return this.#failMount(pod, claim.spec.volumeName);
    if (this.crashing.has(claim.metadata.uid) || containers[0]?.image.includes(CRASHING_IMAGE)) return this.#crash(pod);
    const hasPolicyMount = mountsPolicy({ spec: { containers } });
    const file = hasPolicyMount ? this.#policyFile(cluster) : undefined;
    if (hasPolicyMount && file === undefined) return undefined;
    const dataFormat = containers[0]?.image.includes(IMAGE_WITH_OLD_FORMAT) ? 2 : 5;
    if ((disk.dataFormat ?? 0) > dataFormat) return this.#crash(pod, NEWER_FORMAT_LINE);
    disk.dataFormat = dataFormat;
    const release = podEtcdRelease({ spec: { containers } });
    const ip = `${this.#podDetails.network}.${String(Math.floor(++this.#addressCount / 250))}.${String((this.#addressCount % 250) + 1)}`;
    const quotaBytes = Number(flagValue(containers[0]?.command, "quota-backend-bytes"));
    this.#members.processes.set(ip, {
      podUid: uid,
      podName: name,
      ip,
      cluster,
      clusterUid,
      disk,
      image: containers[0].image,
      holdsUntilJump: hasJumpHold({ spec: { containers } }) && !containers[0].image.includes(IMAGE_WITHOUT_HOLD),
      release,
      quotaBytes,
      site: {
        peerNames: flagValue(containers[0]?.command, "peer-cert-allowed-cn").split(","),
        autoCompaction: compactionReport(containers[0]?.command),
      },
      policy: { file },
    });
    this.#objects.setStatus("pods", name, {
      phase: "Running",
      podIP: ip,
      conditions: [this.#readyCondition(false)],
      containerStatuses: null,
    });
    return `${name} is up`;
  }

  #policyFile(cluster: string): string | undefined {
    return this.#objects.find("configMaps", policyConfigName(cluster))?.["data"]?.[POLICY_FILE_KEY];
  }

  #updatePolicyFiles(): string | undefined {
    for (const { podName: name, cluster, policy } of this.#members.processes.values()) {
      if (!this.updatesMounts || policy?.file === undefined) continue;
      const file = this.#policyFile(cluster) ?? policy.file;
      if (file === policy.file) continue;
      policy.file = file;
      return `${name} reloads its policy`;
    }
    return undefined;
  }

  #failImagePull({ metadata: { name }, ...pod }: StoredObject, image: string): string | undefined {
    if (pod["status"] !== undefined) return undefined;
    const waiting = { reason: "ImagePullBackOff", message: `Back-off pulling image "${image}"` };
    const containerStatuses = [{ name: "member", state: { waiting } }];
    this.#objects.setStatus("pods", name, {
      phase: "Pending",
      conditions: [this.#readyCondition(false)],
      containerStatuses,
    });
    return `${name} has no image`;
  }

  #failMount({ metadata: { name, uid }, status }: StoredObject, volume: string): string | undefined {
    if (status !== undefined) return undefined;
    const containerStatuses = [{ name: "member", state: { waiting: { reason: "ContainerCreating" } } }];
    this.#objects.setStatus("pods", name, { conditions: [this.#readyCondition(false)], containerStatuses });
    const note = `MountVolume.NewMounter initialization failed for volume "${volume}" : path "/mnt/a" does not exist`;
    const event = { type: "Warning", reason: "FailedMount", note, regarding: { kind: "Pod", name, uid } };
    this.#objects.create("events", { kind: "Event", metadata: { name: `${uid}.mount` }, ...event });
    return `${name} cannot mount its volume`;
  }

  #crash({ metadata: { name }, ...pod }: StoredObject, message = "cannot open the data directory"): string | undefined {
    if (pod["status"] !== undefined) return undefined;
    const lastState = { terminated: { exitCode: 1, message } };
    const containerStatuses = [{ name: "member", state: { waiting: { reason: "CrashLoopBackOff" } }, lastState }];
    this.#objects.setStatus("pods", name, {
      phase: "Running",
      conditions: [this.#readyCondition(false)],
      containerStatuses,
    });
    return `${name} crashes`;
  }

  #readyCondition(isReady: boolean): object {
    return { type: "Ready", status: isReady ? "True" : "False", lastTransitionTime: timestamp(this.#nowMs()) };
  }
}

function controllerReference({ apiVersion, kind, metadata: { name, uid } }) {
  return { apiVersion, kind, name, uid, controller: true };
}

function isTerminating({ deletionTimestamp }: StoredObject["metadata"]): boolean {
  return deletionTimestamp !== undefined;
}

function conditionsOf(pod: StoredObject): readonly Condition[] {
  return ((pod["status"] ?? {}) as { readonly conditions?: readonly Condition[] }).conditions ?? [];
}

function compactionReport(command) {
  const [mode, retention] = ["mode", "retention"].map((name) => flagValue(command, `auto-compaction-${name}`));
  return Object.values(parseAutoCompaction(mode || "periodic", retention || "0").value).join(" ");
}
