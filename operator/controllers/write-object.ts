import type { CallLimits } from "../kube/api-call.ts";
import type { ApplyGuard, WriteThroughCache } from "../kube/applier.ts";
import type { DesiredKubeObject, KubeObject } from "../kube/kube-object.ts";
import type { ResourceKind } from "../kube/resource-kind.ts";
import { withInheritedMetadata, type Inherited } from "../resources/inherited-metadata.ts";
import type { ControllerDependencies } from "./controller-dependencies.ts";

/**
 * Creates an object with its inherited labels and annotations. The controllers create objects only through this file,
 * so that an admission policy finds those entries on every object. A test enforces that.
 */
export function createObject<T extends KubeObject>(
  { client }: Pick<ControllerDependencies, "client">,
  kind: ResourceKind<T>,
  desired: DesiredKubeObject,
  inherited: Inherited,
  limits?: CallLimits,
): Promise<T> {
  return client.create(kind, withInheritedMetadata(desired, inherited), limits);
}

/** The existing state of an object that is applied. */
export interface ApplyTarget<T extends KubeObject> {
  /** The object as last observed, or undefined if it does not exist. */
  readonly live: T | undefined;
  /** The cache of the object's kind, if the operator watches that kind. */
  readonly cache?: WriteThroughCache<T>;
  readonly guard?: ApplyGuard;
}

/** Creates or updates an object with its inherited labels and annotations, by server-side apply. */
export function applyObject<T extends KubeObject>(
  { applier }: Pick<ControllerDependencies, "applier">,
  kind: ResourceKind<T>,
  desired: DesiredKubeObject,
  inherited: Inherited,
  { live, cache = { remember: () => undefined }, guard }: ApplyTarget<T>,
): Promise<T> {
  return applier.apply(kind, withInheritedMetadata(desired, inherited, live), live, cache, guard);
}
