import type { Step } from "../step.ts";

/** The time for each longer run of a search. */
const LONG_SEARCH_SECONDS = 600;

/** The searches whose runs are so slow that a night tries only a few. */
const SLOW_SEARCHES: readonly string[] = [
  "sim",
  "sim-standby",
  "crash-large-values",
  "restart-loop",
  "standstills",
  "random-damage",
  "archive-seeds",
  "disasters-explored",
];

/**
 * The steps and scenarios that run only before a release, because the nightly list has no time for them. Every other one
 * is in the nightly list, unless it needs idle CPUs.
 */
export const RELEASE_ONLY: readonly string[] = [
  ...SLOW_SEARCHES.map((name) => `${name}-long`),
  "crash-long",
  "mutants",
  "soak",
  "catch-up",
  "store-copy",
  "full-disk",
  "mild-faults",
  "threads-mild-faults",
  "etcd-e2e",
  "etcd-common-3.7",
  "etcd-e2e-3.7",
  "threads-etcd-common",
  "threads-robustness",
  "kubernetes-integration",
  "clients",
  "real-networks",
  "kubeadm",
  "kubeadm-1.34",
  "conversion-pasts",
  "conversion-killed-etcd",
  "control-plane",
  "control-plane-faults",
  "etcd-swap",
  "every-kubernetes",
  "unattended",
  "standby",
  "standby-disasters",
  "standby-copies",
  "release",
  "arm64",
  "scenarios/add-standby",
  "scenarios/api-server-down",
  "scenarios/archive-gap",
  "scenarios/archiver-down",
  "scenarios/damage-two",
  "scenarios/drain-nodes",
  "scenarios/issuer",
  "scenarios/lose-two-nodes",
  "scenarios/other-tools",
  "scenarios/power-off-leader",
  "scenarios/replace-nodes",
  "scenarios/rollback",
  "scenarios/schedule",
  "scenarios/standby-given-up",
  "scenarios/takeover-two-cas",
  "scenarios/upgrade-mid-restore",
  // These are short, but GitHub's runners lack cgroup v1.
  "memory-limit",
  "threads-memory-limit",
];

/** Returns a longer run of each slow search among the steps. */
export function longSearches(steps: readonly Step[]): readonly Step[] {
  return steps
    .filter(({ name }) => SLOW_SEARCHES.includes(name))
    .map((step) => ({
      ...step,
      name: `${step.name}-long`,
      purpose: `${step.name} with more seeds`,
      budgetSeconds: LONG_SEARCH_SECONDS,
    }));
}
