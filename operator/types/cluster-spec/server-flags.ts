import type { Rule, Schema } from "../schema/schema.ts";

/** The server flags that have their own field in the spec, mapped to that field. */
const SPEC_FIELD_BY_FLAG = {
  "heartbeat-interval": "spec.server.heartbeatInterval",
  "election-timeout": "spec.server.electionTimeout",
  "quota-backend-bytes": "spec.server.quotaBackendBytes",
  "snapshot-count": "spec.server.snapshotCount",
  "auto-compaction-mode": "spec.server.autoCompaction.mode",
  "auto-compaction-retention": "spec.server.autoCompaction.retention",
  "io-threads": "spec.server.ioThreads",
} as const;

/**
 * The flags that only the operator may set. They control a member's identity, listeners, storage, bootstrap and safety
 * checks.
 */
const OPERATOR_FLAGS = [
  "name",
  "data-dir",
  "wal-dir",
  "check-data-dir",
  "config-file",
  "listen-peer-urls",
  "listen-client-urls",
  "listen-client-http-urls",
  "listen-metrics-urls",
  "initial-advertise-peer-urls",
  "advertise-client-urls",
  "initial-cluster",
  "initial-cluster-state",
  "initial-cluster-token",
  "strict-reconfig-check",
  "max-learners",
  "force-new-cluster",
  "unsafe-no-fsync",
] as const;

/** The prefixes of further flags that only the operator may set, such as those for discovery and TLS. */
const OPERATOR_FLAG_PREFIXES = ["discovery", "peer-", "client-", "tls-", "force-new-cluster-"] as const;

/** Further TLS flags. TLS is configured as a whole through `spec.tls`, and not through individual flags. */
const TLS_FLAGS = ["cert-file", "key-file", "trusted-ca-file", "auto-tls", "self-signed-cert-validity"] as const;

const managedFlagList = [...OPERATOR_FLAGS, ...TLS_FLAGS].map((flag) => `'${flag}'`).join(", ");
const prefixChecks = OPERATOR_FLAG_PREFIXES.map((prefix) => `!self.name.startsWith('${prefix}')`).join(" && ");
const fieldMapEntries = Object.entries(SPEC_FIELD_BY_FLAG)
  .map(([flag, field]) => `'${flag}': '${field}'`)
  .join(", ");

/** The schema of `spec.server.extraArgs`, which passes any other flags to the server. */
export const EXTRA_ARGS = {
  type: "array",
  description: "Additional server flags that have no field in this spec. See docs/server/flags.md.",
  maxItems: 32,
  "x-kubernetes-list-type": "map",
  "x-kubernetes-list-map-keys": ["name"],
  items: {
    type: "object",
    required: ["name", "value"],
    properties: {
      name: {
        type: "string",
        description: "The flag name without leading dashes, such as max-txn-ops.",
        maxLength: 64,
        "x-kubernetes-validations": [
          {
            rule: "self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",
            message: "must be a flag name without leading dashes or a value, such as max-txn-ops",
          },
        ],
      },
      value: { type: "string", description: "The flag value, such as 256 or true.", maxLength: 1024 },
    },
    "x-kubernetes-validations": [
      {
        rule: `!(self.name in {${fieldMapEntries}})`,
        message: "this flag has its own field in the spec: set that field instead",
        messageExpression: `'--' + self.name + ' has its own field: set ' + {${fieldMapEntries}}[self.name] + ' instead'`,
        fieldPath: ".name",
      },
      {
        rule: `!(self.name in [${managedFlagList}]) && ${prefixChecks}`,
        message: "this flag is managed by the operator: remove it",
        messageExpression: "'--' + self.name + ' is managed by the operator: remove it'",
        fieldPath: ".name",
      },
    ],
  },
} as const satisfies Schema;

const hasPolicyFlag = (object: string): string =>
  `(has(${object}.spec.server.extraArgs) && ${object}.spec.server.extraArgs.exists(a, a.name in ['policy-file', 'audit-log-file']))`;

/**
 * Reject the flags of the policy in a new cluster, which has no status yet, and in an update that adds them. A stored
 * cluster that has them stays writable, so that the operator can still update its status.
 */
export const POLICY_FLAG_RULES: readonly Rule[] = ["has(self.status)", hasPolicyFlag("oldSelf")].map((exemption) => ({
  rule: `!${hasPolicyFlag("self")} || ${exemption}`,
  message:
    "--policy-file and --audit-log-file are managed by the operator: remove them, and use spec.limits and spec.audit",
  fieldPath: ".spec.server.extraArgs",
}));
