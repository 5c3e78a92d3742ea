import { ANNOTATIONS } from "../../types/names.ts";

interface Annotated {
  readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> };
}

/** The fields of a StatefulSet that matter for `kubectl rollout restart`. */
export interface RestartableStatefulSet extends Annotated {
  readonly spec?: { readonly template: Annotated };
}

/**
 * Returns the baseline, which is the `restartedAt` value that triggers no restart. That value was set before the
 * operator began to honor `kubectl rollout restart`. Returns "none" if there is no such value.
 */
export function restartBaseline(statefulSet: RestartableStatefulSet | undefined): string {
  return (
    statefulSet?.metadata?.annotations?.[ANNOTATIONS.restartBaseline] ??
    restartedAt(statefulSet?.spec?.template) ??
    "none"
  );
}

/**
 * Checks whether `kubectl rollout restart` was run after the pod was created. New pods inherit the annotation from the
 * template.
 */
export function needsRestart(pod: Annotated, statefulSet: RestartableStatefulSet | undefined): boolean {
  const requested = restartedAt(statefulSet?.spec?.template);
  return requested !== undefined && requested !== restartBaseline(statefulSet) && requested !== restartedAt(pod);
}

function restartedAt(object: Annotated | undefined): string | undefined {
  return object?.metadata?.annotations?.[ANNOTATIONS.restartedAt];
}
