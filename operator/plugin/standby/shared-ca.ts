import { Option } from "commander";
import {
  CHAIN_KEY,
  isIssuedBy,
  PREVIOUS_CAS_KEY,
  secretCertificate,
  secretData,
  secretText,
  secretTrustedCAs,
  type SecretData,
} from "../../certificates/secret-data.ts";
import { secretKind } from "../../kube/kinds.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { certificateSecretName, LABELS } from "../../types/names.ts";
import { PluginError } from "../plugin-error.ts";
import type { Session } from "../session.ts";
import type { Site } from "./partner-site.ts";

const DEFAULT_SECRET = "shared-ca";

/** The flag of the commands that share a CA. */
export interface CAFlags {
  readonly caSecret?: string;
}

/** Returns the option `--ca-secret`. */
export function caSecretOption(): Option {
  return new Option(
    "--ca-secret <name>",
    `the CA's Secret in a site whose spec names none (default: ${DEFAULT_SECRET})`,
  );
}

/** Returns the names of the CA's Secrets in a cluster's site and in its partner's. */
export function caSecretNames(
  cluster: EtcdCluster | undefined,
  partner: EtcdCluster | undefined,
  { caSecret }: CAFlags,
): readonly [own: string, partner: string] {
  const own = cluster?.spec.tls?.authoritySecretRef?.name ?? caSecret ?? DEFAULT_SECRET;
  return [own, partner?.spec.tls?.authoritySecretRef?.name ?? caSecret ?? own];
}

/** The Secret in which a site gets the CA. */
export interface CATarget {
  readonly session: Session;
  readonly cluster: string;
  readonly secret: string;
}

/**
 * Returns what another site needs to work with this one: its CA or else `successor`, and the other CAs that it trusts,
 * from which its certificates may come.
 */
export async function sharedCAData(site: Site, successor?: SecretData): Promise<SecretData> {
  const { session, cluster } = site;
  const { name } = cluster.metadata;
  const ca = successor ?? (await currentCA(site));
  const certificate = secretCertificate(ca);
  if (!certificate)
    throw new PluginError(`${name} has no CA: set spec.tls.mode to Required, and wait until it is Ready`);
  const leaf = await session.client.find(secretKind, session.key(certificateSecretName(name, "Operator")));
  // An intermediate CA is trusted as a self-signed copy.
  const previous = secretTrustedCAs(leaf?.data).filter((trusted) => !isIssuedBy(trusted, certificate));
  return {
    "tls.crt": ca["tls.crt"],
    "tls.key": ca["tls.key"],
    ...secretData({ [PREVIOUS_CAS_KEY]: previous.join("") }),
  };
}

async function currentCA({ session, cluster: { metadata, spec } }: Site): Promise<SecretData> {
  const provided = spec.tls?.authoritySecretRef?.name;
  if (provided !== undefined) {
    const target = { session, cluster: metadata.name, secret: provided };
    return (await findTarget(target))?.data ?? {};
  }
  const own = await session.client.find(secretKind, session.key(certificateSecretName(metadata.name, "Authority")));
  const data = own?.data ?? {};
  return secretText(data, CHAIN_KEY) ? { ...data, "tls.crt": data[CHAIN_KEY] } : data;
}

/** Writes the CA to each Secret. It writes nothing if one of them exists for another purpose. */
export async function writeSharedCA(targets: readonly CATarget[], data: SecretData): Promise<void> {
  const existing = await Promise.all(targets.map(findTarget));
  for (const [index, { session, cluster, secret }] of targets.entries()) {
    const metadata = { ...session.key(secret), labels: { [LABELS.authorityOf]: cluster } };
    const object = { metadata, type: "kubernetes.io/tls", data };
    if (holdsData(existing[index], data)) continue;
    if (existing[index]) await session.client.mergePatch(secretKind, session.key(secret), { data });
    else await session.client.create(secretKind, object);
    session.printNote(`secret/${secret} of ${cluster} ${existing[index] ? "patched" : "created"}`);
  }
}

/** Checks whether a target's Secret already has the CA. */
export function holdsData(secret: { readonly data?: SecretData } | undefined, data: SecretData): boolean {
  return Object.entries(data).every(([key, value]) => (secret?.data?.[key] ?? "") === (value ?? ""));
}

/** Reads the Secret of a target. Throws if it exists for another purpose. */
export async function findTarget({
  session,
  cluster,
  secret,
}: CATarget): Promise<{ readonly data?: SecretData } | undefined> {
  const found = await session.client.find(secretKind, session.key(secret));
  if (found && found.metadata.labels?.[LABELS.authorityOf] !== cluster)
    throw new PluginError(
      `the Secret ${session.namespace}/${secret} lacks the label ${LABELS.authorityOf}=${cluster}: if it has another purpose, choose a name with --ca-secret`,
    );
  return found;
}
