import { LABELS, MEMBER_COMPONENT } from "#/operator/types/names.ts";
import type { JsonObject, StoredObject } from "#/test/support/fake-kube/json-object.ts";
import type { Target } from "#/test/support/fake-kube/object-store.ts";
import type { SimulatedMembers } from "./simulated-members.ts";
import type { StoredObjects } from "./stored-objects.ts";

const HOSTNAME = "kubernetes.io/hostname";
const ZONE = "topology.kubernetes.io/zone";
const WRITER = { manager: "kubernetes", isStatus: false } as const;

interface NodeState {
  readonly zone: string;
  isOff?: boolean;
  isCordoned?: boolean;
  isFenced?: boolean;
}

/**
 * Simulates nodes, the scheduler and the placement of volumes. Until a test adds a node, pods run without one. A node's
 * hostname label differs from its name, as it does in some clouds.
 */
export class SimulatedNodes {
  /** What a new volume is tied to. */
  volumesTiedTo: "Node" | "Zone" = "Node";
  /** Whether the scheduler may put two members on one node. */
  allowsSharing = false;
  readonly #objects: StoredObjects;
  readonly #members: SimulatedMembers;
  readonly #nodes = new Map<string, NodeState>();
  /** The label that a claim's volume requires of a node, by claim UID. */
  readonly #affinities = new Map<string, readonly [key: string, value: string]>();
  #isUsed = false;

  constructor(objects: StoredObjects, members: SimulatedMembers) {
    this.#objects = objects;
    this.#members = members;
  }

  add(name: string, zone: string): void {
    this.#isUsed = true;
    this.#nodes.set(name, { zone });
    const node = { apiVersion: "v1", kind: "Node", metadata: { name, labels: this.#labels(name) } };
    this.#objects.store.create(targetOf("nodes", name), node, WRITER);
    this.#setReady(name, "True");
  }

  cordon(name: string, isCordoned = true): void {
    this.#state(name).isCordoned = isCordoned;
    this.#objects.store.mergePatch(targetOf("nodes", name), { spec: { unschedulable: isCordoned } }, WRITER);
  }

  /** Stops the node's processes and its kubelet. Kubernetes notices nothing until `markUnreachable`. */
  powerOff(name: string): void {
    this.#state(name).isOff = true;
    for (const { metadata } of this.#podsOn(name))
      this.#members.processes.delete(this.#members.processOf(metadata.uid)?.ip ?? "");
  }

  /** Does what the node controller does when a kubelet has stopped reporting. */
  markUnreachable(name: string): void {
    this.#setReady(name, "Unknown");
    const conditions = [{ type: "Ready", status: "False", lastTransitionTime: new Date().toISOString() }];
    for (const { metadata } of this.#podsOn(name)) this.#objects.setStatus("pods", metadata.name, { conditions });
  }

  /** Adds the out-of-service taint, after which Kubernetes deletes the node's pods without its kubelet. */
  fence(name: string): void {
    this.#state(name).isFenced = true;
  }

  delete(name: string): void {
    this.powerOff(name);
    this.#nodes.delete(name);
    this.#objects.store.delete(targetOf("nodes", name), {});
  }

  /** Returns the name of the node that a pod is bound to. */
  of(pod: string): string {
    return this.#objects.get("pods", pod)["spec"].nodeName;
  }

  /** Checks whether a kubelet looks after the pod. */
  hasKubelet({ spec }: StoredObject): boolean {
    const node = this.#nodes.get(spec.nodeName);
    return !this.#isUsed || (node !== undefined && !node.isOff);
  }

  /** Schedules a pod, or deletes one that no kubelet will delete. */
  stepPod(pod: StoredObject): string | undefined {
    if (this.hasKubelet(pod)) return undefined;
    const { metadata, spec } = pod;
    if (spec.nodeName === undefined && metadata.deletionTimestamp === undefined) return this.#schedule(pod);
    const node = this.#nodes.get(spec.nodeName);
    if (node && !node.isFenced) return undefined;
    this.#objects.delete("pods", metadata.name);
    this.#objects.patch("pods", metadata.name, { metadata: { finalizers: [] } });
    return `${metadata.name} is collected`;
  }

  #schedule({ metadata: { name }, status }: StoredObject): string | undefined {
    const claim = this.#objects.find("claims", `data-${name}`);
    const affinity = claim && this.#affinities.get(claim.metadata.uid);
    const [nodeName] = [...this.#nodes]
      .filter(([, { isOff, isCordoned }]) => !isOff && !isCordoned)
      .map(([candidate]) => candidate)
      .filter((candidate) => !affinity || this.#labels(candidate)[affinity[0]] === affinity[1])
      .filter((candidate) => this.allowsSharing || this.#podsOn(candidate).length === 0);
    if (!claim || claim.metadata.deletionTimestamp !== undefined || nodeName === undefined) {
      if (status !== undefined) return undefined;
      const condition = { type: "PodScheduled", status: "False", reason: "Unschedulable", message: "no node fits" };
      this.#objects.setStatus("pods", name, { phase: "Pending", conditions: [condition] });
      return `${name} is unschedulable`;
    }
    if (!affinity) this.#bindVolume(claim, nodeName);
    this.#objects.patch("pods", name, { spec: { nodeName } });
    return `${name} is scheduled to ${nodeName}`;
  }

  #bindVolume({ metadata: { name, uid } }: StoredObject, node: string): void {
    const key = this.volumesTiedTo === "Node" ? HOSTNAME : ZONE;
    const value = this.#labels(node)[key] ?? "";
    this.#affinities.set(uid, [key, value]);
    const nodeSelectorTerms = [{ matchExpressions: [{ key, operator: "In", values: [value] }] }];
    const spec: JsonObject = { nodeAffinity: { required: { nodeSelectorTerms } } };
    const volume = { apiVersion: "v1", kind: "PersistentVolume", metadata: { name: uid }, spec };
    this.#objects.store.create(targetOf("persistentvolumes", uid), volume, WRITER);
    this.#objects.patch("claims", name, { spec: { volumeName: uid } });
  }

  #setReady(name: string, status: string): void {
    const patch = { status: { conditions: [{ type: "Ready", status }] } };
    this.#objects.store.mergePatch(targetOf("nodes", name), patch, { ...WRITER, isStatus: true });
  }

  #labels(name: string): Record<string, string> {
    return { [HOSTNAME]: `host-${name}`, [ZONE]: this.#state(name).zone };
  }

  #state(name: string): NodeState {
    const state = this.#nodes.get(name);
    if (!state) throw new Error(`there is no node ${name}`);
    return state;
  }

  #podsOn(node: string): readonly StoredObject[] {
    return this.#objects
      .list("pods")
      .filter(
        ({ metadata, spec }) => metadata.labels?.[LABELS.component] === MEMBER_COMPONENT && spec.nodeName === node,
      );
  }
}

function targetOf(plural: string, name: string): Target {
  return { resource: `v1/${plural}`, apiVersion: "v1", namespace: "", name, subresource: undefined };
}
