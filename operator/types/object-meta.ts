import type { V1ObjectMeta } from "@kubernetes/client-node";
import type { JsonOf } from "./json-of.ts";

/** The metadata of a stored object in a namespace. */
export type ObjectMeta = JsonOf<V1ObjectMeta> & {
  readonly name: string;
  readonly namespace: string;
  readonly uid: string;
};

/**
 * An object of one of Kvorum's kinds. The status may be absent until the operator has reconciled the object for the
 * first time.
 */
export interface CustomResource<Kind extends string, Spec, Status> {
  readonly apiVersion: "kvorum.io/v1alpha1";
  readonly kind: Kind;
  readonly metadata: ObjectMeta;
  readonly spec: Spec;
  readonly status?: Status;
}
