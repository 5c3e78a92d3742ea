const KUBERNETES = "https://kubernetes.io/docs/reference/kubernetes-api";

const podType = (name: string, anchor: string): string =>
  `[${name}](${KUBERNETES}/workload-resources/pod-v1/#${anchor})`;
const NETWORK_POLICY_PEER = `[NetworkPolicyPeer](${KUBERNETES}/policy-resources/network-policy-v1/#NetworkPolicySpec)`;
const CONDITION = "[Condition](https://pkg.go.dev/k8s.io/apimachinery/pkg/apis/meta/v1#Condition)";

/**
 * The fields whose type is documented elsewhere, by path, and the link that the reference shows instead of their
 * fields. For a list, the link describes an item.
 */
export const LINKED_TYPES: Readonly<Record<string, string>> = {
  "spec.access.clients": NETWORK_POLICY_PEER,
  "spec.access.metrics": NETWORK_POLICY_PEER,
  "spec.env[].valueFrom": podType("EnvVarSource", "environment-variables"),
  "spec.scheduling.additionalPodAffinity": podType("PodAffinity", "PodAffinity"),
  "spec.scheduling.additionalPodAntiAffinity": podType("PodAntiAffinity", "PodAntiAffinity"),
  "spec.scheduling.nodeAffinity": podType("NodeAffinity", "NodeAffinity"),
  "spec.scheduling.tolerations": podType("Toleration", "scheduling"),
  "spec.template": "[EtcdCluster spec](etcdcluster.md#spec)",
  "status.conditions": CONDITION,
};
