/** A TLS version in Node's spelling. */
export type TlsVersion = "TLSv1.2" | "TLSv1.3";

const VERSIONS: Readonly<Record<string, TlsVersion>> = { "TLS1.2": "TLSv1.2", "TLS1.3": "TLSv1.3" };

/**
 * Converts etcd's name for a TLS version to Node's. Returns undefined if the name is empty or etcd does not support it.
 */
export function tlsVersion(name: string): TlsVersion | undefined {
  return Object.hasOwn(VERSIONS, name) ? VERSIONS[name] : undefined;
}
