import type { ConditionUpdate } from "../../../types/condition.ts";
import { claimName } from "../../../types/names.ts";
import type { Observation } from "../observation.ts";
import { keptCopies } from "../storage/kept-copies.ts";
import { copyRemark } from "../storage/saved-copies.ts";
import { deleteDiskCommand } from "../volume-problem.ts";

type Update = ConditionUpdate<"VolumesKept"> & { readonly reason: "CopyKept" };

/** Computes the condition VolumesKept, which exists only while it is True. */
export function keptCondition(observation: Observation): readonly Update[] {
  const ordinals = keptCopies(observation).map(({ ordinal }) => ordinal);
  if (ordinals.length === 0) return [];
  const names = ordinals
    .map((ordinal) => claimName(observation.cluster.name, ordinal) + copyRemark(observation, ordinal))
    .join(", ");
  const commands = ordinals.map((ordinal) => deleteDiskCommand(observation, ordinal)).join(" and ");
  const message = `${names} may hold the last copy of writes: to release a copy, run ${commands}`;
  return [{ type: "VolumesKept", status: "True", reason: "CopyKept", message }];
}
