import { DURATION, DURATION_PATTERN } from "../schema/duration.ts";
import { QUANTITY } from "../schema/quantity.ts";
import type { Schema } from "../schema/schema.ts";
import { EXTRA_ARGS } from "./server-flags.ts";

/** The retention that turns automatic compaction off. */
export const NO_COMPACTION = "0s";

/** The unit of a compaction's retention. */
export const COMPACTION_MODE = {
  type: "string",
  description: "Whether retention is a duration (Periodic) or a number of revisions (Revision).",
  enum: ["Periodic", "Revision"],
} as const satisfies Schema;

/** The etcd releases that members can be compatible with. */
export const COMPATIBILITY = { type: "string", enum: ["v3.6", "v3.7"] } as const satisfies Schema;

const AUTO_COMPACTION = {
  type: "object",
  description:
    "Automatic compaction of the key history. If unset, a new cluster keeps an hour. status.settings shows the result.",
  required: ["retention"],
  properties: {
    mode: { ...COMPACTION_MODE, default: "Periodic" },
    retention: {
      type: "string",
      description:
        "How much history to keep: a duration such as 1h in mode Periodic, or a number of revisions in mode Revision. 0s keeps all history until a client compacts it.",
      maxLength: 32,
    },
  },
  "x-kubernetes-validations": [
    {
      rule: `self.mode != 'Periodic' || self.retention.matches('${DURATION_PATTERN}')`,
      message:
        "autoCompaction.retention must be a duration such as 30m or 1h with mode Periodic, or 0s for no compaction",
      fieldPath: ".retention",
    },
    {
      rule: "self.mode != 'Revision' || self.retention.matches('^[1-9][0-9]{0,14}$')",
      message: "autoCompaction.retention must be a number of revisions such as 10000 with mode Revision",
      fieldPath: ".retention",
    },
  ],
} as const satisfies Schema;

const isDuration = (field: string): string => `self.${field}.matches('${DURATION_PATTERN}')`;
const fiveTimes = (value: string): string => Array.from({ length: 5 }, () => value).join(" + ");

/** The schema of `spec.server`, the server's settings. */
export const SERVER = {
  type: "object",
  description: "Server settings.",
  default: {},
  properties: {
    compatibility: {
      ...COMPATIBILITY,
      description:
        "The etcd version that the members are compatible with. If unset, a new cluster uses 3.7 and an existing cluster keeps its version.",
    },
    quotaBackendBytes: {
      ...QUANTITY,
      description:
        "The database size at which the cluster rejects writes. It must be at most half of storage.size, because a member that installs a snapshot briefly holds two copies of the data. Defaults to half of storage.size, up to 8Gi.",
    },
    autoCompaction: AUTO_COMPACTION,
    snapshotCount: {
      type: "integer",
      format: "int64",
      description: "The number of applied entries that triggers a Raft snapshot. Defaults to 10000.",
      "x-kubernetes-validations": [
        {
          rule: "self >= 100 && self <= 10000000",
          message: "snapshotCount must be 100 to 10000000; 10000 suits most clusters",
        },
      ],
    },
    ioThreads: {
      type: "integer",
      format: "int32",
      description:
        "The number of threads for the TLS and socket work of client connections. Use 2 if a member has four or more cores. If unset or 0, the main thread does that work.",
      "x-kubernetes-validations": [
        {
          rule: "self >= 0 && self <= 32",
          message: "ioThreads must be 0 to 32; 2 suit a member with four or more cores",
        },
      ],
    },
    heartbeatInterval: {
      ...DURATION,
      description: "The interval between the leader's heartbeats. Use about one round-trip time between members.",
      default: "100ms",
    },
    electionTimeout: {
      ...DURATION,
      description:
        "How long a follower waits for the leader before it starts an election. Use about ten round-trip times, and at most 50s.",
      default: "1s",
    },
    extraArgs: EXTRA_ARGS,
  },
  "x-kubernetes-validations": [
    {
      rule: `!${isDuration("heartbeatInterval")} || (duration(self.heartbeatInterval) >= duration('10ms') && duration(self.heartbeatInterval) <= duration('5s'))`,
      message: "heartbeatInterval must be 10ms to 5s: use about one round-trip time between members, such as 100ms",
      fieldPath: ".heartbeatInterval",
    },
    {
      rule: `!${isDuration("heartbeatInterval")} || !${isDuration("electionTimeout")} || (duration(self.electionTimeout) >= ${fiveTimes("duration(self.heartbeatInterval)")} && duration(self.electionTimeout) <= duration('50s'))`,
      message:
        "electionTimeout must be at least 5 times heartbeatInterval and at most 50s: use 10 times heartbeatInterval",
      fieldPath: ".electionTimeout",
    },
  ],
} as const satisfies Schema;

const requestsEtcd36 = (object: string): string =>
  `(has(${object}.spec.server.compatibility) && ${object}.spec.server.compatibility == 'v3.6')`;

/**
 * Requires a storage downgrade before a switch to v3.6, because a 3.6 member does not start on 3.7 data. The rule
 * applies only when `compatibility` changes, so that it never blocks a status update.
 */
export const STORAGE_DOWNGRADE_RULE = {
  rule: `!${requestsEtcd36("self")} || ${requestsEtcd36("oldSelf")} || !has(self.status) || !has(self.status.storageVersion) || self.status.storageVersion != '3.7.0'`,
  message:
    "the storage version is 3.7: run `etcdctl downgrade enable 3.6` and wait until status.storageVersion is 3.6.0",
  fieldPath: ".spec.server.compatibility",
} as const;
