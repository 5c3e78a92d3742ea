/** Thrown when an object with the required name exists and does not belong to the resource that needs it. */
export class ForeignObjectError extends Error {
  override readonly name = "ForeignObjectError";

  constructor(kind: string, name: string, ownerKind = "EtcdCluster") {
    super(
      `${kind} ${name} already exists and does not belong to this ${ownerKind}, so the operator leaves it unchanged: delete it if it is unused, or create an ${ownerKind} with another name`,
    );
  }
}

/** Thrown when the object belongs to an earlier owner with the same name. Kubernetes will garbage-collect it. */
export class FormerObjectError extends Error {
  override readonly name = "FormerObjectError";
}
