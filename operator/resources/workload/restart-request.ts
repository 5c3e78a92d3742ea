import { ANNOTATIONS } from "../../types/names.ts";

interface Annotated {
  readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> };
}

/** A StatefulSet, as far as `kubectl rollout restart` goes. */
export interface RestartableSet extends Annotated {
  readonly spec?: { readonly template: Annotated };
}

/** The request that restarts nothing: it was there before the operator followed such requests. */
export function restartBaseline(statefulSet: RestartableSet | undefined): string {
  return (
    statefulSet?.metadata?.annotations?.[ANNOTATIONS.restartBaseline] ??
    restartedAt(statefulSet?.spec?.template) ??
    "none"
  );
}

/** Whether `kubectl rollout restart` was run after the pod was created. New pods inherit the annotation from the template. */
export function needsRestart(pod: Annotated, statefulSet: RestartableSet | undefined): boolean {
  const requested = restartedAt(statefulSet?.spec?.template);
  return requested !== undefined && requested !== restartBaseline(statefulSet) && requested !== restartedAt(pod);
}

function restartedAt(object: Annotated | undefined): string | undefined {
  return object?.metadata?.annotations?.[ANNOTATIONS.restartedAt];
}
