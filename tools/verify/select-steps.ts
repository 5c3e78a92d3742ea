import type { Step } from "./step.ts";

/** A step with the names under which its results are recorded: its own, or `STEP/PART` for each of its parts. */
export interface NamedStep {
  readonly step: Step;
  readonly names: readonly string[];
}

/** Checks whether an argument names this result, or the step that it is a part of. */
export function isNamedBy(argument: string, name: string): boolean {
  return name === argument || name.startsWith(`${argument}/`);
}

/**
 * Returns the steps that have a wanted result, each limited to its wanted parts. A set-up step runs if it is wanted
 * itself, and `build` runs before any other step.
 */
export function selectSteps(steps: readonly NamedStep[], isWanted: (name: string) => boolean): readonly Step[] {
  const hasWork = steps.some(({ names }) => names.some(isWanted));
  return steps.flatMap(({ step, names }) => {
    const wanted = names.filter(isWanted);
    if (wanted.length === 0) return step.name === "build" && hasWork ? [step] : [];
    if (!step.parts) return [step];
    const parts = wanted.map((name) => name.slice(step.name.length + 1));
    return [{ ...step, args: [...step.args, step.parts.flag, parts.join(",")] }];
  });
}
