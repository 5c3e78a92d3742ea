/** The part of an object's metadata that the operator reads. */
export interface ObjectMeta {
  readonly name: string;
  readonly namespace: string;
  readonly uid: string;
  readonly generation?: number;
  readonly resourceVersion?: string;
  readonly creationTimestamp?: string;
  /** Set once deletion has been requested, while finalizers still keep the object. */
  readonly deletionTimestamp?: string;
  readonly labels?: { readonly [key: string]: string };
  readonly annotations?: { readonly [key: string]: string };
  readonly finalizers?: readonly string[];
}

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
