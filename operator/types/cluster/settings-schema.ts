import { DEFRAGMENT } from "../cluster-spec/maintenance-schema.ts";
import { COMPACTION_MODE, COMPATIBILITY } from "../cluster-spec/server-schema.ts";
import { TLS_MODE_STATUS } from "../cluster-spec/tls-schema.ts";
import type { FromSchema, Schema } from "../schema/schema.ts";
import { flag, text } from "../schema/status-fields.ts";

/** The schema of `status.settings`. */
export const SETTINGS = {
  type: "object",
  description: "The settings that the operator applies: those of the spec, and the cluster's defaults for the others.",
  required: ["compatibility", "tlsMode", "networkPolicy", "defragment", "protectSurvivors"],
  properties: {
    compatibility: { ...COMPATIBILITY, description: "The result for spec.server.compatibility." },
    autoCompaction: {
      type: "object",
      description: "The result for spec.server.autoCompaction. Absent if neither the spec nor a default sets it.",
      required: ["mode", "retention"],
      properties: { mode: COMPACTION_MODE, retention: text("How much history is kept.") },
    },
    requests: {
      type: "object",
      description: "The result for spec.resources.requests.",
      maxProperties: 18,
      additionalProperties: { type: "string", maxLength: 32 },
    },
    tlsMode: { ...TLS_MODE_STATUS, description: "The result for spec.tls.mode." },
    networkPolicy: flag("Whether the members get a NetworkPolicy."),
    defragment: { ...DEFRAGMENT, description: "The result for spec.maintenance.defragment." },
    protectSurvivors: flag("The result for spec.disruption.protectSurvivors."),
  },
} as const satisfies Schema;

/** The schema of `status.defaults`. */
export const RECORDED_DEFAULTS = {
  type: "object",
  description: "The defaults that the operator chose before the cluster had data. No upgrade changes them.",
  required: ["retention", "requests"],
  properties: {
    retention: text("The retention of the compaction: a duration, or a number of revisions. 0s is no compaction."),
    requests: flag("Whether the members get default resource requests."),
  },
} as const satisfies Schema;

/** The settings that the operator applies to a cluster. */
export type Settings = FromSchema<typeof SETTINGS>;

/** The etcd release that the members are compatible with. */
export type EtcdRelease = Settings["compatibility"];
