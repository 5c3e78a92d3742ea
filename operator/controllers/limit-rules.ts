import type { Platform } from "../resources/platform.ts";
import type { LimitRule } from "../types/limit-range.ts";
import type { ControllerDependencies } from "./controller-dependencies.ts";
import { BY_NAMESPACE } from "./informers.ts";

/** Returns the rules of all LimitRanges in a namespace. */
export function limitRules(
  { informers }: Pick<ControllerDependencies, "informers">,
  namespace: string,
): readonly LimitRule[] {
  return informers.limitRanges.byIndex(BY_NAMESPACE, namespace).flatMap(({ spec }) => spec?.limits ?? []);
}

/** Returns the platform for the Jobs and archivers of a namespace. */
export function jobPlatform(
  dependencies: Pick<ControllerDependencies, "informers" | "platform">,
  namespace: string,
): Platform {
  return { ...dependencies.platform, limitRules: limitRules(dependencies, namespace) };
}
