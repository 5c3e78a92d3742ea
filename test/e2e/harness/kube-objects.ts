/* The fields of Kubernetes objects that the scenarios read, in their JSON form. */

/** The metadata common to all objects. */
export interface ObjectMeta {
  readonly name: string;
  readonly namespace?: string;
  readonly uid: string;
  readonly generation?: number;
  readonly creationTimestamp?: string;
  readonly deletionTimestamp?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
}

/** A container as the kubelet reports it. */
export interface ContainerStatus {
  readonly restartCount: number;
  readonly lastState?: { readonly terminated?: { readonly exitCode: number } };
}

export interface Pod {
  readonly metadata: ObjectMeta;
  readonly spec: {
    readonly nodeName?: string;
    readonly containers: readonly Container[];
    readonly initContainers?: readonly Container[];
  };
  readonly status?: {
    readonly phase?: string;
    readonly podIP?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    readonly containerStatuses?: readonly ContainerStatus[];
  };
}

interface Container {
  readonly resources?: { readonly limits?: Readonly<Record<string, string>> };
}

export interface Claim {
  readonly metadata: ObjectMeta;
}

export interface Secret {
  readonly metadata: ObjectMeta;
  readonly data: Readonly<Record<string, string>>;
}

export interface StatefulSet {
  readonly metadata: ObjectMeta;
  readonly spec: { readonly replicas: number; readonly template: unknown };
}

/** An event of events.k8s.io/v1. */
export interface KubeEvent {
  readonly metadata: ObjectMeta;
  readonly reason?: string;
  readonly note?: string;
  readonly type?: string;
  readonly regarding?: { readonly kind?: string; readonly name?: string };
  readonly eventTime?: string;
  readonly series?: { readonly count?: number };
}

/** A list of any kind. */
export interface List<T> {
  readonly items: readonly T[];
}

/** Returns whether the pod's Ready condition is true. */
export function isReady({ status }: Pod): boolean {
  return (
    status?.conditions?.some(({ type, status: conditionStatus }) => type === "Ready" && conditionStatus === "True") ??
    false
  );
}
