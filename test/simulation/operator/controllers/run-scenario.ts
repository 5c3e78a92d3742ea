import { differences, endState } from "./end-state.ts";
import { Simulation, type KillPoint } from "./simulation.ts";
import type { Scenario } from "./scenarios.ts";

/** What came of a situation. */
export interface ScenarioResult {
  readonly finalState: readonly string[];
  /** The moments that were passed, in their order: at each of them the operator could have been killed. */
  readonly killPoints: readonly KillPoint[];
}

/** One course of events from beginning to end; with `killAt` the operator is killed there and another one goes on. */
export async function runScenario({ name, prepare, run }: Scenario, killAt?: KillPoint): Promise<ScenarioResult> {
  const simulation = await Simulation.start(killAt);
  try {
    await prepare(simulation);
    simulation.watchFailpoints();
    await run(simulation);
    if (simulation.wasKilled !== (killAt !== undefined)) throw new Error(`${name} never came to ${String(killAt)}`);
    return { finalState: endState(simulation), killPoints: [...simulation.killPoints] };
  } finally {
    simulation.stop();
  }
}

/** Kills the operator at each moment of a situation in turn: those whose end is another one, and in what. */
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
