import type { TakeOverTls } from "../types/cluster-spec/takeover-schema.ts";
import { secretData, secretText, type SecretData } from "./secret-data.ts";

/** The key in a CA Secret with the CAs of the clients of an etcd that the cluster has taken over. */
export const CLIENT_CAS_KEY = "inherited-client-ca.crt";
/** The key in a CA Secret that is "true" if the CA itself is that of an etcd that the cluster has taken over. */
const IS_INHERITED_KEY = "inherited";

/** Checks whether the cluster's CA is that of an etcd that it has taken over. */
export function isInheritedCA(caSecret: SecretData | undefined): boolean {
  return secretText(caSecret, IS_INHERITED_KEY) === "true";
}

/**
 * Returns the entries that record a takeover's CAs in the CA Secret, where they outlast the takeover. Returns undefined
 * if the Secret already has them. Empty arguments give the entries that clear the record.
 */
export function inheritanceUpdate(
  caSecret: SecretData | undefined,
  { clientCAs = "" }: TakeOverTls,
  isInherited: boolean,
): Readonly<Record<string, string>> | undefined {
  const entries = secretData({ [CLIENT_CAS_KEY]: clientCAs, [IS_INHERITED_KEY]: isInherited ? "true" : "" });
  return Object.entries(entries).every(([key, value]) => (caSecret?.[key] ?? "") === value) ? undefined : entries;
}
