/** A Kubernetes node that runs a member's pod, or that a member's volume is tied to. */
export interface ObservedNode {
  /** The name of the Node. If no Node was found, the name by which the pod or the volume refers to it. */
  readonly name: string;
  /**
   * - NotReady: its kubelet reports a problem.
   * - Unreachable: its kubelet has stopped reporting. The pods on it may still run, and their deletion does not finish.
   * - Gone: the API server has confirmed that no such Node exists.
   * - Unknown: the operator may not read Nodes, or the read failed. This proves nothing about the node.
   */
  readonly state: "Ready" | "NotReady" | "Unreachable" | "Gone" | "Unknown";
  /** Whether it is marked as unschedulable, as it is during a drain. */
  readonly isCordoned?: boolean;
  readonly zone?: string;
  /** Whether Karpenter manages it, and may delete it to save costs. */
  readonly hasKarpenter?: boolean;
}

/** Whether the Kubernetes cluster has only one node or zone. Known only if all pods share one, and Nodes can be read. */
export interface Topology {
  readonly hasOneNode?: boolean | undefined;
  readonly hasOneZone?: boolean | undefined;
}
