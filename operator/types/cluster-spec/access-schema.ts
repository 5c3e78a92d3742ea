import type { FromSchema, Schema } from "../schema/schema.ts";

export const LABEL_KEY = { type: "string", minLength: 1, maxLength: 317 } as const;
const LABEL_VALUE = { type: "string", maxLength: 63 } as const;
/**
 * The maximum number of peers in a list. It limits the API server's cost for the validation rule that runs on each
 * peer.
 */
const MAX_PEERS = 32;

/**
 * The complete Kubernetes label selector. The API server drops any field that this schema omits, so a partial schema
 * could select more than the user intended.
 */
export const LABEL_SELECTOR = {
  type: "object",
  "x-kubernetes-map-type": "atomic",
  properties: {
    matchLabels: {
      type: "object",
      description: "Labels that must all be present with these values.",
      maxProperties: 16,
      additionalProperties: LABEL_VALUE,
    },
    matchExpressions: {
      type: "array",
      description: "Label requirements that must all be met.",
      maxItems: 16,
      "x-kubernetes-list-type": "atomic",
      items: {
        type: "object",
        required: ["key", "operator"],
        properties: {
          key: { ...LABEL_KEY, description: "The label key." },
          operator: {
            type: "string",
            description: "How the label is compared with the values.",
            enum: ["In", "NotIn", "Exists", "DoesNotExist"],
          },
          values: {
            type: "array",
            description: "The values for the operators In and NotIn.",
            maxItems: 32,
            "x-kubernetes-list-type": "atomic",
            items: LABEL_VALUE,
          },
        },
      },
    },
  },
} as const satisfies Schema;

/** A Kubernetes NetworkPolicyPeer. */
const PEER = {
  type: "object",
  properties: {
    namespaceSelector: {
      ...LABEL_SELECTOR,
      description: "Selects namespaces by label. {} selects all namespaces. Defaults to the cluster's namespace.",
    },
    podSelector: { ...LABEL_SELECTOR, description: "Selects pods by label. Selects all pods if unset or {}." },
    ipBlock: {
      type: "object",
      description: "An IP address range outside the Kubernetes cluster.",
      required: ["cidr"],
      properties: {
        cidr: {
          type: "string",
          description: "The range in CIDR notation, such as 192.0.2.0/24 or 2001:db8::/64.",
          minLength: 1,
          maxLength: 64,
        },
        except: {
          type: "array",
          description: "Ranges to exclude from cidr.",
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
      message: "set either ipBlock alone, or one or both of podSelector and namespaceSelector",
    },
  ],
} as const satisfies Schema;

/** The schema of `spec.access`, which controls network access to the members. */
export const ACCESS = {
  type: "object",
  description: "Network access to the members. Requires a network plugin that enforces NetworkPolicies.",
  properties: {
    networkPolicy: {
      type: "string",
      description:
        "Auto creates a NetworkPolicy that limits the peer port to the members and the client port to the sources in clients. An existing cluster without a policy gets one when clients is set. None leaves the ports open to every pod.",
      enum: ["Auto", "None"],
      default: "Auto",
    },
    clients: {
      type: "array",
      description:
        "NetworkPolicy peers that may connect to the client port, in addition to the operator and its Jobs. Defaults to all pods in the cluster's namespace. [] allows no other clients.",
      maxItems: MAX_PEERS,
      "x-kubernetes-list-type": "atomic",
      items: PEER,
    },
    metrics: {
      type: "array",
      description:
        "NetworkPolicy peers that may connect to the metrics port, if the cluster has a NetworkPolicy. Defaults to the namespace monitoring and to namespaces labeled kvorum.io/monitoring=true. If unset, an existing policy that allows all sources stays open. [] allows none.",
      maxItems: MAX_PEERS,
      "x-kubernetes-list-type": "atomic",
      items: PEER,
    },
  },
} as const satisfies Schema;

/** A source of traffic that may connect to a port. */
export type AccessPeer = FromSchema<typeof PEER>;
