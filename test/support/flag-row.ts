import type { Compatibility } from "../../server/base/compatibility.ts";

type Rows<Row extends keyof Compatibility> = Row;

/** The differences between releases that show in the flags. All others have to show in a member that runs. */
export type FlagRow = Rows<
  "removedFlags" | "refusesBothNames" | "bootstrapFlags" | "unknownGates" | "advertisesSockets"
>;

/** Those that show in the log. */
export type LogRow = Rows<"localAddressField" | "logsV2Discovery" | "logsRestartSnapshot">;

/** Those that show in spans: `tracing.test.ts` compares them with etcd's. */
export type SpanRow = Rows<"hasOperationSpans" | "hasOlderRpcAttributes">;
