import { EXTERNAL, EXTERNAL_PROPERTIES, LABEL_RULE } from "../backup/external-schema.ts";
import { referenceTo } from "../schema/reference.ts";
import type { FromSchema, Rule, Schema } from "../schema/schema.ts";
import { text } from "../schema/status-fields.ts";

/** The common names that a list in a flag and a distinguished name can both hold without escapes. */
export const COMMON_NAME_PATTERN = "^[A-Za-z0-9_*]([-A-Za-z0-9_ .:*@/]{0,251}[A-Za-z0-9_])?$";

/** The maximum length of the PEM text of the clients' CAs. */
export const MAX_CLIENT_CAS_LENGTH = 32_768;

/**
 * The schema of `EtcdCluster.spec.bootstrap.takeOver`. In a takeover, the cluster's members join a running etcd (the
 * source) and then replace its members.
 */
export const TAKE_OVER = {
  type: "object",
  description:
    "Joins a running etcd in this namespace, and replaces its members. If its peers use TLS, spec.tls.authoritySecretRef must name their CA. Ignored if adopt is set.",
  required: ["endpoints"],
  properties: {
    ...EXTERNAL_PROPERTIES,
    tlsSecretRef: referenceTo(
      `A Secret with a client certificate for the etcd in tls.crt and tls.key, and the CAs of its client port in ca.crt, which defaults to the CA of spec.tls.authoritySecretRef. The cluster then accepts every client certificate from the CA that signed tls.crt, or from the CAs in the optional key client-ca.crt. ${LABEL_RULE}`,
    ),
    tlsServerName: EXTERNAL.properties.tlsServerName,
    peerCommonNames: {
      type: "array",
      description:
        "Common names of the etcd's peers, in addition to those of the certificates that its peer ports serve. If the etcd refuses the members' own name, they use the first one until the takeover ends.",
      minItems: 1,
      maxItems: 16,
      "x-kubernetes-list-type": "atomic",
      items: { type: "string", maxLength: 253, pattern: COMMON_NAME_PATTERN },
    },
    goal: {
      type: "string",
      description:
        "What follows the join. Hold keeps both sets of members. Finish removes each of the etcd's members once you have stopped it. GiveBack removes this cluster's members.",
      enum: ["Hold", "Finish", "GiveBack"],
      default: "Hold",
    },
  },
} as const satisfies Schema;

const textList = <const D extends string>(description: D) =>
  ({
    type: "array",
    description,
    maxItems: 64,
    "x-kubernetes-list-type": "atomic",
    items: { type: "string", maxLength: 4096 },
  }) as const;

const TLS_STATUS = {
  type: "object",
  description: "What the operator has learned about the etcd's TLS. Absent if the etcd needs no certificates.",
  properties: {
    clientCAs: {
      type: "string",
      description: "The CAs of the etcd's clients, in PEM. The cluster trusts them until its CA is rotated.",
      maxLength: MAX_CLIENT_CAS_LENGTH,
    },
    peerURLs: textList("The peer URLs of the etcd's members, if they use TLS."),
    peerNames: textList("The common names of the etcd's members, which the peer ports admit during the takeover."),
    commonName: text("The common name of this cluster's members during the takeover, if the etcd refuses their own."),
  },
} as const satisfies Schema;

/** `EtcdCluster.status.takeOver`. */
export const TAKE_OVER_STATUS = {
  type: "object",
  description: "The state of the takeover. Absent until its checks have passed.",
  required: ["phase"],
  properties: {
    phase: {
      type: "string",
      description: "The phase of the takeover. Finished and GivenBack end it.",
      enum: ["Joining", "Holding", "Finishing", "ReissuingCertificates", "Finished", "GivingBack", "GivenBack"],
    },
    anchorUID: text(
      "The UID of the ConfigMap that also owns the cluster's objects during the takeover, so that they outlast a foreground deletion.",
    ),
    tls: TLS_STATUS,
    members: {
      type: "array",
      description: "The members that the etcd had at the start.",
      maxItems: 16,
      "x-kubernetes-list-type": "atomic",
      items: {
        type: "object",
        required: ["id", "name", "clientURL"],
        properties: {
          id: text("The member ID, in hex."),
          name: text("The member's name."),
          clientURL: text("The URL at which it responded."),
        },
      },
    },
  },
} as const satisfies Schema;

const IS_REQUESTED = "has(self.spec.bootstrap) && has(self.spec.bootstrap.takeOver)";
const IS_RUNNING =
  "has(self.status) && has(self.status.takeOver) && !(self.status.takeOver.phase in ['Finished', 'GivenBack'])";
const HAS_PEER_TLS = "has(self.status.takeOver.tls) && has(self.status.takeOver.tls.peerURLs)";
const KEEPS_TLS = `(${HAS_PEER_TLS} ? self.spec.tls.mode != 'Disabled' && has(self.spec.tls.authoritySecretRef) : self.spec.tls.mode != 'Required')`;

/**
 * A rule that applies during a takeover. It rejects the spec changes that would disconnect this cluster's members from
 * the members of the source etcd.
 */
export const TAKE_OVER_IN_PROGRESS_RULE: Rule = {
  rule: `!(${IS_RUNNING}) || (${IS_REQUESTED} && !has(self.spec.recovery) && has(self.spec.tls) && has(self.spec.tls.mode) && ${KEEPS_TLS})`,
  message:
    "a takeover is in progress: until it has finished or given back, keep bootstrap.takeOver and tls.mode, and do not set recovery. If the etcd's peers use TLS, keep tls.authoritySecretRef and do not disable TLS. Otherwise do not require TLS",
};

export type TakeOverSpec = FromSchema<typeof TAKE_OVER>;
export type TakeOverStatus = FromSchema<typeof TAKE_OVER_STATUS>;
export type TakeOverTls = FromSchema<typeof TLS_STATUS>;

/** Checks whether a takeover is in progress. */
export function isTakingOver(status: { readonly takeOver?: TakeOverStatus } | undefined): boolean {
  const phase = status?.takeOver?.phase;
  return phase !== undefined && phase !== "Finished" && phase !== "GivenBack";
}
