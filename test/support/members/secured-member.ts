import { join } from "node:path";
import { issueSecret } from "#/operator/certificates/issue-secret.ts";
import { secretText, type SecretData } from "#/operator/certificates/secret-data.ts";
import { clusterCertificates } from "#/operator/resources/tls/cluster-certificates.ts";
import type { CertificatePurpose } from "#/operator/types/names.ts";
import { Client } from "#/server/client/client.ts";
import { atEnd } from "../harness/lifetime.ts";
import { mountedSecret } from "../kubernetes/mounted-secret.ts";
import { etcdCluster } from "../operator/operator-objects.ts";
import { serverBinary } from "./server-binary.ts";
import { startCluster } from "./start-members.ts";

/** A Kvorum member process that accepts only clients with a certificate. */
export interface SecuredMember {
  readonly endpoint: string;
  readonly secrets: Readonly<Record<CertificatePurpose, SecretData>>;
}

/**
 * Returns the data of the Secrets that the operator creates for EtcdCluster x. It uses the given CA, or creates one.
 */
export async function clusterSecrets(existingCA?: SecretData): Promise<SecuredMember["secrets"]> {
  const nowMs = Date.now();
  const secrets: Partial<Record<CertificatePurpose, SecretData>> = existingCA ? { Authority: existingCA } : {};
  for (const desired of clusterCertificates(etcdCluster()))
    secrets[desired.purpose] ??= await issueSecret(desired, { caSecret: secrets.Authority, former: undefined, nowMs });
  return secrets as SecuredMember["secrets"];
}

/** Starts a member with the operator's certificates. It stops at the end of the test. */
export async function securedMember(existingCA?: SecretData): Promise<SecuredMember> {
  const secrets = await clusterSecrets(existingCA);
  const folder = mountedSecret(secrets.Members);
  const fileOf = (key: string): string => join(folder, key);
  const tls = { caFile: fileOf("ca.crt"), certFile: fileOf("tls.crt"), keyFile: fileOf("tls.key") };
  const cluster = await startCluster({ binary: serverBinary("source"), size: 1, tls });
  return { endpoint: cluster.member(0).clientUrl, secrets };
}

/** Creates a client that uses the certificate in a Secret. */
export function clientWith(endpoint: string, secret: SecretData | undefined): Client {
  const pem = (key: string): Buffer => Buffer.from(secretText(secret, key) ?? "");
  const tls = { ca: pem("ca.crt"), cert: pem("tls.crt"), key: pem("tls.key") };
  const client = new Client({ endpoints: [endpoint], tls });
  atEnd(() => client.close());
  return client;
}
