/** There is an object of that name already, and it does not belong to whoever needs it. */
export class ForeignObjectError extends Error {
  override readonly name = "ForeignObjectError";

  constructor(kind: string, name: string, ownerKind = "EtcdCluster") {
    super(
      `${kind} ${name} already exists and does not belong to this ${ownerKind}, so the operator leaves it unchanged: delete it if it is unused, or create an ${ownerKind} with another name`,
    );
  }
}

/** The object belongs to an earlier owner of the same name: Kubernetes collects it by itself. */
export class FormerObjectError extends Error {
  override readonly name = "FormerObjectError";
}
