import { formatBytes } from "../../../server/lib/base/format-bytes.ts";
import type { FromSchema, Schema } from "../schema/schema.ts";
import { int64 } from "../schema/status-fields.ts";

const STEPS = [
  "Preparing",
  "Receiving",
  "Building",
  "Checking",
  "Compressing",
  "Encrypting",
  "Uploading",
  "Downloading",
  "Decrypting",
  "Decompressing",
  "Restoring",
] as const;

/** The schema of a running Job's progress in a status. */
export const JOB_PROGRESS = {
  type: "object",
  description: "The progress of the running Job. A short Job reports none.",
  required: ["step", "doneBytes"],
  properties: {
    step: { type: "string", description: "What the Job is doing with the snapshot.", enum: STEPS },
    doneBytes: int64("The bytes that this step has processed. A step without totalBytes may read them more than once."),
    totalBytes: int64("The bytes that this step will process, if that is known."),
  },
} as const satisfies Schema;

export type JobProgress = FromSchema<typeof JOB_PROGRESS>;

/** Parses the progress that a pod has reported. Returns undefined for anything else, and drops unknown fields. */
export function parseJobProgress(text = ""): JobProgress | undefined {
  try {
    const { step, doneBytes, totalBytes } = JSON.parse(text) as JobProgress;
    const areSizes = [doneBytes, totalBytes ?? 0].every((bytes) => Number.isSafeInteger(bytes) && bytes >= 0);
    return areSizes && STEPS.includes(step) ? { step, doneBytes, ...(totalBytes ? { totalBytes } : {}) } : undefined;
  } catch {
    return undefined;
  }
}

/** Appends a Job's progress to a message, as in `…; uploading: 1 GiB of 4 GiB (25%)`. */
export function withProgress(message: string, progress: JobProgress | undefined): string {
  return progress ? `${message}; ${jobProgressText(progress)}` : message;
}

/** Returns a text such as `uploading: 1 GiB of 4 GiB (25%)`. */
export function jobProgressText({ step, doneBytes, totalBytes }: JobProgress): string {
  if (step === "Preparing") return "the member is preparing the snapshot";
  const share = totalBytes
    ? `of ${formatBytes(totalBytes)} (${String(Math.floor((100 * doneBytes) / totalBytes))}%)`
    : "processed";
  return `${step.toLowerCase()}: ${formatBytes(doneBytes)} ${share}`;
}
