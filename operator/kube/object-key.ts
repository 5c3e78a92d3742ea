/** The namespace and name of an object. The namespace is "" for a cluster-scoped object. */
export interface ObjectKey {
  readonly namespace: string;
  readonly name: string;
}

interface Named {
  readonly metadata: { readonly name: string; readonly namespace?: string };
}

/** Returns an object's key, `namespace/name`, which caches and work queues use. */
export function keyOf({ metadata }: Named): string {
  return keyText({ namespace: metadata.namespace ?? "", name: metadata.name });
}

/** Formats a key as `namespace/name`, or as the name alone if there is no namespace. */
export function keyText({ namespace, name }: ObjectKey): string {
  return namespace === "" ? name : `${namespace}/${name}`;
}

/** Parses a key that `keyText` has formatted. */
export function parseKey(key: string): ObjectKey {
  const slash = key.indexOf("/");
  return slash < 0 ? { namespace: "", name: key } : { namespace: key.slice(0, slash), name: key.slice(slash + 1) };
}
