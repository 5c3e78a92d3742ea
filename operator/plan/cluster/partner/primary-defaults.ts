import { NO_COMPACTION } from "../../../types/cluster-spec/server-schema.ts";
import type { KnownDefaults } from "../../../types/cluster/effective-settings.ts";
import type { Observation } from "../observation.ts";
import { partnerRunning } from "./site-members.ts";

const UNITS = [
  ["h", 3_600_000],
  ["m", 60_000],
  ["s", 1000],
] as const;

/** Returns the defaults that a new standby takes from the running members of its partner. */
export function primaryDefaults(observation: Observation): KnownDefaults {
  const members = partnerRunning(observation);
  const report = (members.find(({ isLeader }) => isLeader) ?? members[0])?.site?.autoCompaction;
  if (report === undefined) return {};
  const [mode, text] = report.split(" ");
  const amount = Number(text);
  if (mode === "revision") return { retention: String(amount) };
  if (mode !== "periodic") return { retention: NO_COMPACTION };
  const [unit, unitMs] = UNITS.find(([, ms]) => amount % ms === 0) ?? ["ms", 1];
  return { retention: `${String(amount / unitMs)}${unit}` };
}
