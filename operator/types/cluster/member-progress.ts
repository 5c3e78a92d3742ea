import { formatBytes } from "../../../server/lib/base/format-bytes.ts";
import type { FromSchema, Schema } from "../schema/schema.ts";
import { int64, time } from "../schema/status-fields.ts";

/** The schema of `status.members[].progress`. */
export const MEMBER_PROGRESS = {
  type: "object",
  description: "Present while the member loads its store, catches up or defragments.",
  required: ["step", "updatedAt"],
  properties: {
    step: {
      type: "string",
      description: "What the member is doing.",
      enum: ["LoadingStore", "ReceivingSnapshot", "ImportingSnapshot", "ApplyingLog", "Defragmenting"],
    },
    doneBytes: int64("The bytes that this step has processed."),
    totalBytes: int64("For ReceivingSnapshot, the size of the snapshot."),
    remainingEntries: int64("For ApplyingLog, the number of entries by which the member is behind the leader."),
    updatedAt: time("When the step or its figures last changed. The figures change at most every five seconds."),
  },
} as const satisfies Schema;

export type MemberProgress = FromSchema<typeof MEMBER_PROGRESS>;

/** The fields of a pod's identity that show how far its member has got. */
export interface ProgressReport {
  /** A number that grows while the member works through its store, a snapshot or the log. */
  readonly progress?: number;
  readonly task?: Pick<MemberProgress, "step" | "doneBytes" | "totalBytes">;
  readonly appliedIndex?: number;
}

const STEP_TEXTS = {
  LoadingStore: "loading its store",
  ReceivingSnapshot: "receiving a snapshot",
  ImportingSnapshot: "importing a snapshot",
  ApplyingLog: "catching up from the log",
  Defragmenting: "defragmenting",
} as const satisfies Record<MemberProgress["step"], string>;

/** Returns a text such as `x-1 is receiving a snapshot: 1 GiB of 4 GiB (25%)`. */
export function memberProgressText(name: string, progress: MemberProgress): string {
  const { step, doneBytes = 0, totalBytes = 0, remainingEntries } = progress;
  const action = `${name} is ${STEP_TEXTS[step]}`;
  if (remainingEntries !== undefined) return `${action}: ${lagText(remainingEntries)}`;
  if (totalBytes === 0) return doneBytes === 0 ? action : `${action}: ${formatBytes(doneBytes)} so far`;
  const percent = Math.min(100, Math.floor((100 * doneBytes) / totalBytes));
  return `${action}: ${formatBytes(doneBytes)} of ${formatBytes(totalBytes)} (${String(percent)}%)`;
}

/** Returns a text such as `7 entries behind`. */
export function lagText(remainingEntries: number): string {
  return `${String(remainingEntries)} ${remainingEntries === 1 ? "entry" : "entries"} behind`;
}
