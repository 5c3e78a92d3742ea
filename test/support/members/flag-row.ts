import type { Compatibility } from "#/server/lib/base/compatibility.ts";

type CompatibilityFields<Row extends keyof Compatibility> = Row;

/**
 * The fields of `Compatibility`, the table of differences between etcd releases, whose effect is visible in the flags.
 * All other differences must be tested on a running member.
 */
export type FlagRow = CompatibilityFields<
  "removedFlags" | "rejectsFlagWithAlias" | "bootstrapFlags" | "unsupportedFeatureGates" | "canAdvertiseUnixSockets"
>;

/** The fields of `Compatibility` whose effect is visible in the log. */
export type LogRow = CompatibilityFields<"localAddressField" | "logsV2Discovery" | "logsRestartSnapshot">;

/**
 * The fields of `Compatibility` whose effect is visible in tracing spans. `tracing.test.ts` compares the spans with
 * etcd's.
 */
export type SpanRow = CompatibilityFields<"hasOperationSpans" | "hasOlderRpcAttributes">;
