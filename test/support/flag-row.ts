import type { Compatibility } from "../../server/base/compatibility.ts";

type CompatibilityFields<Row extends keyof Compatibility> = Row;

/**
 * The differences between etcd releases that are visible in the flags. All other differences must be tested on a
 * running member.
 */
export type FlagRow = CompatibilityFields<
  "removedFlags" | "rejectsFlagWithAlias" | "bootstrapFlags" | "unsupportedFeatureGates" | "canAdvertiseUnixSockets"
>;

/** The differences that are visible in the log. */
export type LogRow = CompatibilityFields<"localAddressField" | "logsV2Discovery" | "logsRestartSnapshot">;

/** The differences that are visible in spans. `tracing.test.ts` compares the spans with etcd's. */
export type SpanRow = CompatibilityFields<"hasOperationSpans" | "hasOlderRpcAttributes">;
