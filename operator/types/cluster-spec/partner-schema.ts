import type { FromSchema, Rule, Schema } from "../schema/schema.ts";
import { int32, int64, time } from "../schema/status-fields.ts";
import { ACCESS } from "./access-schema.ts";

const DNS_LABEL = { type: "string", maxLength: 63, pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" } as const;

const ADDRESS = {
  name: { ...DNS_LABEL, description: "The name of the other site's EtcdCluster." },
  namespace: { ...DNS_LABEL, description: "Its namespace, in its own Kubernetes." },
} as const;

/** `EtcdCluster.spec.partner`. The role is not in the spec, so that two manifests cannot disagree about it. */
export const PARTNER = {
  type: "object",
  description:
    "The other site of a primary and its standby. An EtcdCluster that is created with a partner joins it as the standby, and ignores bootstrap.restore and bootstrap.takeOver.",
  required: ["name", "namespace"],
  properties: {
    ...ADDRESS,
    peers: {
      ...ACCESS.properties.clients,
      description:
        "NetworkPolicy peers from which the other site's members and operator connect to the client and peer ports. If unset, these ports admit every source, because a load balancer hides the addresses. They always require a certificate. [] admits none.",
    },
    hosts: {
      type: "array",
      description:
        "The DNS names or IP addresses at which this site reaches the other site's pods, in the order of their ordinals. A pod without an entry is reached at POD.NAME-peers.NAMESPACE.svc. A change restarts this site's members, one at a time.",
      maxItems: 7,
      "x-kubernetes-list-type": "atomic",
      items: {
        type: "string",
        maxLength: 253,
        pattern: "^([0-9A-Za-z][-0-9A-Za-z.]*|[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:.]*)$",
      },
    },
    switchover: int32(
      "To make this standby the primary, set it to status.partner.switchovers plus one. Each number acts once, so it can stay in a manifest.",
    ),
  },
} as const satisfies Schema;

/** The most names in `status.partner.missingUsers`. */
export const MAX_MISSING_USERS = 20;

/** `EtcdCluster.status.partner`. */
export const PARTNER_STATUS = {
  type: "object",
  description: "The state of the primary and its standby. Absent without a partner.",
  required: ["name", "namespace", "role"],
  properties: {
    ...ADDRESS,
    role: {
      type: "string",
      description:
        "The role of this site. The primary has the voters, and both sites have some while they are Switching.",
      enum: ["Primary", "Standby", "Switching"],
    },
    switchovers: int32("The highest number that a switchover has used."),
    authRevision: int64(
      "On a standby, the revision of the users and roles. The EtcdUsers are compared when it changes.",
    ),
    lagRevisions: int64(
      "How many revisions the standby's newest member was behind the primary. Absent if no member of one site responds, or if the standby is not behind and is not known to share the primary's history.",
    ),
    missingUsers: {
      type: "array",
      description: "The first users that have a working EtcdUser in the other site, and none in this one.",
      maxItems: MAX_MISSING_USERS,
      "x-kubernetes-list-type": "atomic",
      items: { type: "string", maxLength: 253 },
    },
    lastSyncTime: time("A member of the standby has received every write that was acknowledged before this time."),
  },
} as const satisfies Schema;

const IS_PAIRED = "has(self.status) && has(self.status.partner) && has(self.status.clusterID)";

/** The rules of the EtcdCluster that concern its partner. */
export const PARTNER_RULES: readonly Rule[] = [
  {
    rule: "!has(self.spec.partner) || self.spec.partner.name != self.metadata.name",
    message: "the two sites need different names, because their members are named after them",
  },
  {
    rule: "!has(self.spec.partner) || (has(self.spec.tls) && has(self.spec.tls.mode) && self.spec.tls.mode == 'Required' && (has(self.spec.tls.authoritySecretRef) || has(self.spec.tls.secrets)))",
    message: "both sites need TLS from one CA: set tls.mode to Required, and set tls.authoritySecretRef or tls.secrets",
  },
  {
    rule: `!(${IS_PAIRED}) || !has(self.spec.partner) || (self.spec.partner.name == self.status.partner.name && self.spec.partner.__namespace__ == self.status.partner.__namespace__)`,
    message: "to change the partner, remove spec.partner first, and wait until status.partner is gone",
  },
  {
    rule: `!(${IS_PAIRED}) || has(self.spec.partner) || !has(oldSelf.spec.partner) || self.status.partner.role == 'Primary'`,
    message: "a standby cannot run without its partner: switch over or fail over first, or delete this EtcdCluster",
  },
];

export type PartnerStatus = FromSchema<typeof PARTNER_STATUS>;
export type SiteRole = PartnerStatus["role"];
