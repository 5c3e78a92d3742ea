/**
 * Checks whether one resource version is older than another. The API server guarantees that the versions of one kind
 * can be compared as numbers (Kubernetes 1.35, KEP-5504), which has always been true with etcd as its storage. Returns
 * false if either version is missing or not numeric.
 */
export function isOlder(version: string | undefined, other: string | undefined): boolean {
  if (!isNumber(version) || !isNumber(other)) return false;
  return version.length === other.length ? version < other : version.length < other.length;
}

function isNumber(version: string | undefined): version is string {
  return version !== undefined && /^[1-9]\d*$/.test(version);
}
