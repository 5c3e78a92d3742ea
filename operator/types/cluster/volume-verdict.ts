import type { FromSchema, Schema } from "../schema/schema.ts";

/** The schema of what the operator knows about the data on a volume. */
export const VOLUME_VERDICT = {
  type: "string",
  description:
    "Empty: it holds no data. SavedWhole: a verified snapshot has all of it. Compared: the new data contains it. Removed: a healthy quorum has removed its member. Released: a person has given it up. With SavedPartly and Unknown, the volume stays.",
  enum: ["Empty", "SavedWhole", "Compared", "Removed", "Released", "SavedPartly", "Unknown"],
} as const satisfies Schema;

/** What the operator knows about the data on a volume. */
export type Verdict = FromSchema<typeof VOLUME_VERDICT>;

/** Whether the operator may delete or overwrite a volume with each verdict. */
export const MAY_GO: Readonly<Record<Verdict, boolean>> = {
  Empty: true,
  SavedWhole: true,
  Compared: true,
  Removed: true,
  Released: true,
  SavedPartly: false,
  Unknown: false,
};
