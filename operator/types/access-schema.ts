import type { FromSchema, Schema } from "./schema.ts";

const LABEL_KEY = { type: "string", minLength: 1, maxLength: 317 } as const;
const LABEL_VALUE = { type: "string", maxLength: 63 } as const;
/** Bounds what the rule for each may cost the API server. */
const MAX_PEERS = 32;

/** Kubernetes' own selector in full: a part of it that is not known here would be dropped, and select more than was meant. */
const LABEL_SELECTOR = {
  type: "object",
  "x-kubernetes-map-type": "atomic",
  properties: {
    matchLabels: {
      type: "object",
      description: "Labels with their values, all of which must be there.",
      maxProperties: 16,
      additionalProperties: LABEL_VALUE,
    },
    matchExpressions: {
      type: "array",
      description: "Conditions on labels, all of which must hold.",
      maxItems: 16,
      "x-kubernetes-list-type": "atomic",
      items: {
        type: "object",
        required: ["key", "operator"],
        properties: {
          key: { ...LABEL_KEY, description: "Key of the label." },
          operator: {
            type: "string",
            description: "What is asked of it.",
            enum: ["In", "NotIn", "Exists", "DoesNotExist"],
          },
          values: {
            type: "array",
            description: "Its values, with In and NotIn.",
            maxItems: 32,
            "x-kubernetes-list-type": "atomic",
            items: LABEL_VALUE,
          },
        },
      },
    },
  },
} as const satisfies Schema;

/** A NetworkPolicyPeer, as Kubernetes has it. */
const PEER = {
  type: "object",
  properties: {
    namespaceSelector: {
      ...LABEL_SELECTOR,
      description: "Pods of namespaces with these labels; {} for all. The cluster's own namespace when left out.",
    },
    podSelector: { ...LABEL_SELECTOR, description: "Pods with these labels; all when left out, or {}." },
    ipBlock: {
      type: "object",
      description: "Addresses outside of the Kubernetes cluster.",
      required: ["cidr"],
      properties: {
        cidr: { type: "string", description: "Such as 192.0.2.0/24 or 2001:db8::/64.", minLength: 1, maxLength: 64 },
        except: {
          type: "array",
          description: "Blocks within it that are left out.",
          maxItems: 16,
          "x-kubernetes-list-type": "atomic",
          items: { type: "string", minLength: 1, maxLength: 64 },
        },
      },
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))",
      message: "write podSelector, namespaceSelector or both, or an ipBlock alone",
    },
  ],
} as const satisfies Schema;

/** `spec.access`: who may reach the members over the network. */
export const ACCESS = {
  type: "object",
  description:
    "Who may reach the members over the network. It takes a network plugin that enforces NetworkPolicies, as most do.",
  properties: {
    networkPolicy: {
      type: "string",
      description:
        "Auto makes a NetworkPolicy: peers reach only each other, clients are those named below. Clusters that were made before there was this field get one as soon as clients are named. None leaves the ports open to every pod.",
      enum: ["Auto", "None"],
      default: "Auto",
    },
    clients: {
      type: "array",
      description:
        "Who may reach the client port, beside the operator and its Jobs: peers as a NetworkPolicy names them. All pods of the cluster's own namespace when left out; [] for nobody.",
      maxItems: MAX_PEERS,
      "x-kubernetes-list-type": "atomic",
      items: PEER,
    },
    metrics: {
      type: "array",
      description:
        "Who may reach the port for metrics, where there is a NetworkPolicy. When left out, the namespace monitoring and those with the label kvorum.io/monitoring=true, but an older policy that lets in everybody stays so; [] for nobody.",
      maxItems: MAX_PEERS,
      "x-kubernetes-list-type": "atomic",
      items: PEER,
    },
  },
} as const satisfies Schema;

/** Somebody who may reach a port. */
export type AccessPeer = FromSchema<typeof PEER>;
