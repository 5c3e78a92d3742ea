/** An address at which the cluster is reachable from outside the Kubernetes network. */
export interface ExternalAddress {
  readonly host: string;
  readonly port: number;
}

/** The existing client Service. Other controllers assign its load balancer address and its node port. */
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

/** The field of a member's pod that holds the address of its node. */
interface ScheduledPod {
  readonly status?: { readonly hostIP?: string };
}

/**
 * Returns the addresses at which external clients reach the members: the load balancer, or the nodes that run members.
 * Other nodes also forward to the members, but not with `externalTrafficPolicy: Local`.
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
