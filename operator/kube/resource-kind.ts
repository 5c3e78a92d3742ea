import type { KubeObject } from "./kube-object.ts";

/** Describes a Kubernetes kind: how its objects are addressed, and their TypeScript type. */
export interface ResourceKind<T extends KubeObject = KubeObject> {
  /** `v1` for the core group, else `group/version`. */
  readonly apiVersion: string;
  readonly kind: string;
  /** The name in paths and in RBAC rules. */
  readonly plural: string;
  readonly isNamespaced: boolean;
  /** Never set. It only carries the type of the objects. */
  readonly objects?: T;
}

/** The target of a request: all objects of a kind, those in a namespace, one object, or a subresource of one. */
export interface ResourceTarget {
  readonly namespace?: string;
  readonly name?: string;
  readonly subresource?: string;
}

/** Defines a namespaced kind. */
export function namespacedKind<T extends KubeObject>(
  apiVersion: string,
  kind: string,
  plural: string,
): ResourceKind<T> {
  return { apiVersion, kind, plural, isNamespaced: true };
}

/** Defines a kind whose objects have no namespace. */
export function clusterScopedKind<T extends KubeObject>(
  apiVersion: string,
  kind: string,
  plural: string,
): ResourceKind<T> {
  return { apiVersion, kind, plural, isNamespaced: false };
}

/** Returns the URL path of a target, relative to the API server's address. */
export function resourcePath(kind: ResourceKind, { namespace, name, subresource }: ResourceTarget): string {
  if (kind.isNamespaced && name !== undefined && !namespace) {
    throw new Error(`${kind.kind} ${name}: this kind is namespaced, but no namespace was given`);
  }
  const root = kind.apiVersion.includes("/") ? `/apis/${kind.apiVersion}` : `/api/${kind.apiVersion}`;
  const parts = [root];
  if (kind.isNamespaced && namespace) parts.push("namespaces", encodeURIComponent(namespace));
  parts.push(kind.plural);
  if (name !== undefined) parts.push(encodeURIComponent(name));
  if (subresource !== undefined) parts.push(subresource);
  return parts.join("/");
}
