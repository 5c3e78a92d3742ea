import { BlockList, isIPv6 } from "node:net";
import type { Labels, NetworkPolicy } from "#/operator/resources/kubernetes-objects.ts";
import type { AccessPeer } from "#/operator/types/cluster-spec/access-schema.ts";

/** The source of a connection: a pod, or an address outside the Kubernetes cluster. */
export type Caller =
  | { readonly namespace: string; readonly namespaceLabels?: Labels; readonly labels: Labels }
  | { readonly address: string };

type Selector = NonNullable<AccessPeer["podSelector"]>;

/**
 * Checks whether a policy allows a caller to reach a port. It follows the API reference, as a network plugin does. As
 * in Kubernetes, each namespace has its name in the label `kubernetes.io/metadata.name`.
 */
export function allowsIngress({ metadata, spec }: NetworkPolicy, caller: Caller, port: number): boolean {
  return spec.ingress.some(
    ({ from, ports }) =>
      ports.some((allowed) => allowed.port === port) &&
      // A missing or empty list allows all sources.
      (from === undefined || from.length === 0 || from.some((peer) => matchesPeer(peer, caller, metadata.namespace))),
  );
}

function matchesPeer(
  { ipBlock, namespaceSelector, podSelector }: AccessPeer,
  caller: Caller,
  policyNamespace: string,
): boolean {
  if ("address" in caller) return ipBlock !== undefined && isWithin(ipBlock, caller.address);
  if (ipBlock) return false;
  const matchesNamespace = namespaceSelector
    ? selects(namespaceSelector, { ...caller.namespaceLabels, "kubernetes.io/metadata.name": caller.namespace })
    : caller.namespace === policyNamespace;
  return matchesNamespace && selects(podSelector ?? {}, caller.labels);
}

function selects({ matchLabels = {}, matchExpressions = [] }: Selector, labels: Labels): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values = [] }) => {
      const value = labels[key];
      if (operator === "Exists") return value !== undefined;
      if (operator === "DoesNotExist") return value === undefined;
      return (value !== undefined && values.includes(value)) === (operator === "In");
    })
  );
}

function isWithin({ cidr, except = [] }: NonNullable<AccessPeer["ipBlock"]>, address: string): boolean {
  const contains = (block: string): boolean => {
    const [network = "", bits] = block.split("/");
    const family = isIPv6(network) ? "ipv6" : "ipv4";
    const list = new BlockList();
    list.addSubnet(network, Number(bits), family);
    return list.check(address, isIPv6(address) ? "ipv6" : "ipv4");
  };
  return contains(cidr) && !except.some(contains);
}
