import { differences, endState } from "./end-state.ts";
import { Simulation, type KillPoint } from "./simulation.ts";
import type { Scenario } from "./scenarios.ts";

/** The outcome of a scenario. */
export interface ScenarioResult {
  readonly finalState: readonly string[];
  /** The points at which the operator could have been killed, in the order in which they were reached. */
  readonly killPoints: readonly KillPoint[];
}

/** Runs a scenario to completion. With `killAt`, kills the operator at that point and continues with a new one. */
export async function runScenario({ name, prepare, run }: Scenario, killAt?: KillPoint): Promise<ScenarioResult> {
  const simulation = await Simulation.start(killAt);
  try {
    await prepare(simulation);
    simulation.watchFailpoints();
    await run(simulation);
    if (simulation.wasKilled !== (killAt !== undefined)) throw new Error(`${name} never reached ${String(killAt)}`);
    return { finalState: endState(simulation), killPoints: [...simulation.killPoints] };
  } finally {
    simulation.stop();
  }
}

/** The options of a test that calls `findDivergingKillPoints`. Its timeout must cover dozens of runs on a slow machine. */
export const EVERY_KILL_POINT = { timeout: 900_000 };

/**
 * Reruns the scenario once for each kill point. Returns the points that lead to a different final state, with the
 * differences.
 */
export async function findDivergingKillPoints(
  scenario: Scenario,
  { killPoints, finalState }: ScenarioResult,
): Promise<readonly { readonly killPoint: KillPoint; readonly diff: readonly string[] }[]> {
  const diverging: { readonly killPoint: KillPoint; readonly diff: readonly string[] }[] = [];
  for (const killPoint of killPoints) {
    const diff = await runScenario(scenario, killPoint).then(
      (killed) => differences(finalState, killed.finalState),
      (error: unknown) => [String(error)],
    );
    if (diff.length > 0) diverging.push({ killPoint, diff });
  }
  return diverging;
}
