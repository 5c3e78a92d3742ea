/**
 * Checks whether one resource version is older than another. The API server guarantees that the versions of one kind
 * can be compared as numbers (Kubernetes 1.35, KEP-5504), which has always been true with etcd as its storage. Returns
 * false if either version is missing or not numeric.
 */
export function isOlder(version: string | undefined, than: string | undefined): boolean {
  if (!isNumber(version) || !isNumber(than)) return false;
  return version.length === than.length ? version < than : version.length < than.length;
}

function isNumber(version: string | undefined): version is string {
  return version !== undefined && /^[1-9]\d*$/.test(version);
}
