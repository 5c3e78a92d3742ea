import type { Rule, Schema } from "../schema/schema.ts";

const LOAD_BALANCER_FIELDS_RULE: Rule = {
  rule: "self.type == 'LoadBalancer' || (!has(self.loadBalancerClass) && !has(self.loadBalancerSourceRanges))",
  message: "loadBalancerClass and loadBalancerSourceRanges require type LoadBalancer",
  fieldPath: ".type",
};

const EXPOSURE_FIELDS_RULE: Rule = {
  rule: "self.type != 'ClusterIP' || (!has(self.nodePort) && !has(self.externalTrafficPolicy))",
  message: "nodePort and externalTrafficPolicy require type NodePort or LoadBalancer",
  fieldPath: ".type",
};

/** Rejects a change of `loadBalancerClass`, because Kubernetes would reject the same change on the Service. */
const IMMUTABLE_CLASS_RULE: Rule = {
  rule: "self.type != 'LoadBalancer' || oldSelf.type != 'LoadBalancer' || (has(self.loadBalancerClass) ? has(oldSelf.loadBalancerClass) && self.loadBalancerClass == oldSelf.loadBalancerClass : !has(oldSelf.loadBalancerClass))",
  message: "loadBalancerClass is immutable while type is LoadBalancer: set type to ClusterIP first",
  fieldPath: ".loadBalancerClass",
};

/**
 * Requires an explicit TLS mode for an exposed Service. Without TLS, any client that reaches the members can read and
 * change all data, so that must be a deliberate choice.
 */
export const EXPOSURE_TLS_RULE: Rule = {
  rule: "!has(self.service) || self.service.type == 'ClusterIP' || (has(self.tls) && has(self.tls.mode))",
  message:
    "a Service of type NodePort or LoadBalancer requires an explicit tls.mode: set Required, or Disabled to give full access to every client that can reach it",
  fieldPath: ".service",
};

/** The schema of `spec.service`, which configures the Service NAME-client. */
export const SERVICE = {
  type: "object",
  description: "The Service NAME-client, which routes clients to the members that are serving.",
  properties: {
    type: {
      type: "string",
      description:
        "The Service type. ClusterIP is reachable inside the Kubernetes cluster. NodePort adds a port on every node. LoadBalancer adds an address from the cloud provider or a controller such as MetalLB. The external address appears in status.endpoints.external and in the members' certificate.",
      enum: ["ClusterIP", "NodePort", "LoadBalancer"],
      default: "ClusterIP",
    },
    annotations: {
      type: "object",
      description: "Annotations for the Service, for example to configure a load balancer or a DNS controller.",
      maxProperties: 64,
      additionalProperties: { type: "string", maxLength: 4096 },
    },
    labels: {
      type: "object",
      description: "Additional labels for the Service.",
      maxProperties: 32,
      additionalProperties: { type: "string", maxLength: 63 },
    },
    nodePort: {
      type: "integer",
      format: "int32",
      description: "The node port. If unset, Kubernetes allocates one.",
      minimum: 1,
      maximum: 65535,
    },
    externalTrafficPolicy: {
      type: "string",
      description:
        "Cluster (the default): every node forwards to every member. Local: a node forwards only to its own members, which see the client's source address.",
      enum: ["Cluster", "Local"],
    },
    loadBalancerClass: {
      type: "string",
      description: "The load balancer implementation. If unset, the default implementation is used.",
      minLength: 1,
      maxLength: 317,
    },
    loadBalancerSourceRanges: {
      type: "array",
      description:
        "The client address ranges that the load balancer accepts, such as 192.0.2.0/24. Defaults to all addresses.",
      maxItems: 64,
      "x-kubernetes-list-type": "set",
      items: { type: "string", minLength: 1, maxLength: 64 },
    },
  },
  "x-kubernetes-validations": [LOAD_BALANCER_FIELDS_RULE, EXPOSURE_FIELDS_RULE, IMMUTABLE_CLASS_RULE],
} as const satisfies Schema;
