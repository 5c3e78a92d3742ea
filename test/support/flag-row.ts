import type { Compatibility } from "../../server/base/compatibility.ts";

type Rows<Row extends keyof Compatibility> = Row;

/**
 * The differences between etcd releases that are visible in the flags. All other differences must be tested on a
 * running member.
 */
export type FlagRow = Rows<
  "removedFlags" | "rejectsFlagWithAlias" | "bootstrapFlags" | "unsupportedFeatureGates" | "canAdvertiseUnixSockets"
>;

/** The differences that are visible in the log. */
export type LogRow = Rows<"localAddressField" | "logsV2Discovery" | "logsRestartSnapshot">;

/** The differences that are visible in spans. `tracing.test.ts` compares the spans with etcd's. */
export type SpanRow = Rows<"hasOperationSpans" | "hasOlderRpcAttributes">;
