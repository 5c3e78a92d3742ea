import type { Step } from "./step.ts";
import { BASIC_STEPS } from "./steps/basic.ts";
import { COMPATIBILITY_STEPS } from "./steps/compatibility.ts";
import { CORE_STEPS } from "./steps/core.ts";
import { ON_DEMAND_STEPS } from "./steps/on-demand.ts";
import { OPERATOR_STEPS } from "./steps/operator.ts";
import { PACKAGE_STEPS } from "./steps/package.ts";
import { SERVER_STEPS } from "./steps/server.ts";
import { TIMED_STEPS } from "./steps/timed.ts";

const verify = [
  ...BASIC_STEPS,
  ...SERVER_STEPS,
  ...COMPATIBILITY_STEPS,
  ...OPERATOR_STEPS,
  ...PACKAGE_STEPS,
  ...TIMED_STEPS,
];

/** Everything that can be run by its name. */
export const STEPS: readonly Step[] = [...verify, ...CORE_STEPS, ...ON_DEMAND_STEPS];

/** Returns the step with this name, if there is one. */
export function findStep(name: string): Step | undefined {
  return STEPS.find((step) => step.name === name);
}

function named(...names: readonly string[]): readonly Step[] {
  return names.map((name) => {
    const step = findStep(name);
    if (!step) throw new Error(`tools/verify/steps has no step "${name}"`);
    return step;
  });
}

const SHORT_SUITES = ["crash-short", "catch-up-short", "fuzz-short"];

/** The steps of each tier. A tier is a named selection of steps. */
export const TIERS: Readonly<Record<"integration" | "compat" | "e2e" | "ci" | "verify", readonly Step[]>> = {
  // It needs Linux and a few common programs, but no root and no Go.
  integration: named("build", "long-simulations", "processes", "package", "permits", "membership", ...SHORT_SUITES),
  compat: named(
    "build",
    "programs",
    "beside-etcd",
    "crd-validation",
    "chart",
    "alert-rules",
    "workflows",
    "etcd-common",
  ),
  e2e: named("build", "programs", "kubernetes-smoke", "scenarios-short", "control-plane-short"),
  // `.ci/run` must take less than 30 minutes on two slow cores with empty caches. No step judges time, so none is retried.
  ci: named(
    "unit",
    "check",
    "build",
    "core-simulations",
    "core-processes",
    ...SHORT_SUITES,
    "core-programs",
    "core-beside-etcd",
    "core-scenarios",
  ),
  verify,
};
