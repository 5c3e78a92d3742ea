import type { NodeIdentity } from "../../api/services/telemetry/identity-metrics.ts";
import type { Config } from "../config/config.ts";
import { FEATURE_GATE_NAMES, FEATURE_GATES, STAGE_GATES } from "../config/flags/feature-gates.ts";

/** Describes this process for the metrics: its runtime, and which feature gates are enabled. */
export function nodeIdentity({ featureGates, compatibility }: Config): NodeIdentity {
  const knownGates = FEATURE_GATE_NAMES.filter((name) => !compatibility.unsupportedFeatureGates.includes(name));
  // AllAlpha and AllBeta have already been applied to the individual gates of their stage, so their values are derived
  // from those gates.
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
