import type { NodeIdentity } from "../api/telemetry/identity-metrics.ts";
import type { Config } from "../config/config.ts";
import { FEATURE_GATE_NAMES, FEATURE_GATES, STAGE_GATES } from "../config/flags/feature-gates.ts";

/** What the metrics tell of this process: what it runs on, and which features are on. */
export function nodeIdentity({ featureGates, compatibility }: Config): NodeIdentity {
  const knownGates = FEATURE_GATE_NAMES.filter((name) => !compatibility.unknownGates.includes(name));
  // Whether a whole stage was switched on is in its gates by now.
  const stages = Object.entries(STAGE_GATES).map(([name, stage]) => {
    const gates = knownGates.filter((gate) => FEATURE_GATES[gate].stage === stage);
    const isEnabled = gates.every((gate) => featureGates[gate] && !FEATURE_GATES[gate].default);
    return { name, stage: stage.toUpperCase(), isEnabled };
  });
  const gates = knownGates.map((name) => {
    const stage = FEATURE_GATES[name].stage.toUpperCase();
    return { name, stage, isEnabled: featureGates[name] };
  });
  return { runtime: `node ${process.version}`, features: [...stages, ...gates] };
}
