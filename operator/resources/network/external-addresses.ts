/** An address of the cluster outside of Kubernetes' own network. */
export interface ExternalAddress {
  readonly host: string;
  readonly port: number;
}

/** The Service for clients as it is: its load balancer and its node port are chosen by others. */
interface LiveService {
  readonly spec?: {
    readonly type?: string;
    readonly ports?: readonly { readonly port: number; readonly nodePort?: number }[];
  };
  readonly status?: {
    readonly loadBalancer?: {
      readonly ingress?: readonly { readonly ip?: string; readonly hostname?: string }[];
    };
  };
}

/** A member's pod, as far as it says which node it runs on. */
interface ScheduledPod {
  readonly status?: { readonly hostIP?: string };
}

/**
 * Where clients outside reach the members: at the load balancer, or at the nodes that members run on. Others lead to them, too, but
 * not with `externalTrafficPolicy: Local`.
 */
export function externalAddresses(
  service: LiveService | undefined,
  pods: readonly ScheduledPod[],
): readonly ExternalAddress[] {
  const { type, ports: [port] = [] } = service?.spec ?? {};
  if (!port) return [];
  if (type === "LoadBalancer") {
    const balancers = service?.status?.loadBalancer?.ingress ?? [];
    return balancers.flatMap(({ ip, hostname }) => uniqueAddresses([hostname ?? ip], port.port));
  }
  if (type !== "NodePort" || port.nodePort === undefined) return [];
  return uniqueAddresses(
    pods.map(({ status }) => status?.hostIP),
    port.nodePort,
  );
}

function uniqueAddresses(hosts: readonly (string | undefined)[], port: number): readonly ExternalAddress[] {
  const uniqueHosts = new Set(hosts.flatMap((host) => (host === undefined || host === "" ? [] : [host])));
  return [...uniqueHosts].toSorted().map((host) => ({ host, port }));
}
