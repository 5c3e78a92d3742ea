import { ANNOTATIONS } from "../../types/names.ts";

interface Annotated {
  readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> };
}

/** The fields of a StatefulSet that matter for `kubectl rollout restart`. */
interface RestartableStatefulSet {
  readonly spec?: { readonly template: Annotated };
}

/**
 * Checks whether `kubectl rollout restart` was run after the pod was created. New pods inherit the annotation from the
 * template.
 */
export function needsRestart(pod: Annotated, statefulSet: RestartableStatefulSet | undefined): boolean {
  const requested = restartedAt(statefulSet?.spec?.template);
  return requested !== undefined && requested !== restartedAt(pod);
}

function restartedAt(object: Annotated | undefined): string | undefined {
  return object?.metadata?.annotations?.[ANNOTATIONS.restartedAt];
}
