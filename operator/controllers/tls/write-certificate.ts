import { judgeCertificate } from "../../certificates/judge-certificate.ts";
import type { SecretData } from "../../certificates/secret-data.ts";
import { announced, asSuccessor } from "../../certificates/succession.ts";
import { BRIEFLY } from "../../kube/api-call.ts";
import { secretKind } from "../../kube/kinds.ts";
import type { WantedCertificate } from "../../resources/cluster-certificates.ts";
import type { CertificateSecret } from "../../resources/kubernetes-objects.ts";
import { metaOf, ownerReference } from "../../resources/written-meta.ts";
import { MAX_REPLICAS } from "../../types/etcd-cluster-spec.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import type { EtcdUser } from "../../types/etcd-user.ts";
import { clusterSecretNames } from "../../types/names.ts";
import { takenCertificate } from "./provided-certificate.ts";
import { certificateData, type StoredSecret } from "./certificate-secret.ts";
import type { ControllerWorld } from "../controller-world.ts";
import { findOwn } from "../find-own.ts";
import { hasProvidedCa, takenAuthority } from "./provided-ca.ts";
import { inheritedData, leafData } from "./leaf-data.ts";
import { observeCa } from "./observe-ca.ts";
import { ownObject } from "../own-object.ts";
import { StepError } from "../cluster/steps/step-error.ts";

/** What there is of a Secret. */
export interface CertificatePlace {
  readonly owner: EtcdCluster | EtcdUser;
  /** The Secret, if the caches have it. */
  readonly known: StoredSecret | undefined;
  /** What of it may be kept. */
  readonly former: SecretData | undefined;
}

/** Creates or updates a certificate Secret. The cluster's CA signs the certificate, unless the user provides it. */
export async function writeCertificate(
  world: ControllerWorld,
  cluster: EtcdCluster,
  wanted: WantedCertificate,
  { owner, known, former }: CertificatePlace,
): Promise<void> {
  const { client, informers } = world;
  const { namespace } = cluster.metadata;
  const place = { namespace, name: wanted.secret };
  // A user takes back its orphaned Secret by itself. Those of the cluster wait for `spec.bootstrap.adopt`.
  const isOfUser = !clusterSecretNames(cluster.metadata.name, MAX_REPLICAS).includes(wanted.secret);
  const there = known ?? (await findOwn(world, owner, secretKind, place, isOfUser ? cluster.metadata.name : undefined));
  const metadata = { ...metaOf(cluster, wanted.secret), ownerReferences: [ownerReference(owner)] };
  const { labels } = metadata;
  if (there && !known) {
    // The cache is behind, or somebody has taken the label away by which it knows its own. What there is may be good, and an
    // authority is never made twice.
    const owners = ownObject(owner, there) ? {} : { ownerReferences: metadata.ownerReferences };
    informers.secrets.remember(
      await client.mergePatch(secretKind, place, { metadata: { labels, ...owners } }, BRIEFLY),
    );
    return;
  }
  const data = await (wanted.purpose === "Authority" ? authorityData : issuedData)(world, cluster, wanted, former);
  if (known) {
    const { resourceVersion } = known.metadata;
    informers.secrets.remember(
      await client.mergePatch(secretKind, place, { metadata: { resourceVersion, labels }, data }, BRIEFLY),
    );
    return;
  }
  const object: CertificateSecret = { apiVersion: "v1", kind: "Secret", metadata, type: "kubernetes.io/tls", data };
  informers.secrets.remember(await client.create(secretKind, object, BRIEFLY));
}

async function authorityData(
  world: ControllerWorld,
  cluster: EtcdCluster,
  wanted: WantedCertificate,
  former: SecretData | undefined,
): Promise<Readonly<Record<string, string>>> {
  if (observeCa(world, cluster).endsAnnouncement) return announced(world.clock.unixMs());
  const made = hasProvidedCa(cluster, wanted)
    ? await takenAuthority(world, cluster, wanted)
    : await issuedData(world, cluster, wanted, former);
  const isFirst = !former && [...leafData(world, cluster), ...inheritedData(world, cluster)].length === 0;
  return isFirst ? made : asSuccessor(made, former, world.clock.unixMs());
}

async function issuedData(
  world: ControllerWorld,
  cluster: EtcdCluster,
  wanted: WantedCertificate,
  former: SecretData | undefined,
): Promise<Readonly<Record<string, string>>> {
  if (wanted.broughtIn !== undefined) return takenCertificate(world, cluster, wanted);
  const authority = certificateData(world, cluster, "Authority");
  // What makes certificates takes 25 MB.
  const { issueSecret } = await import("../../certificates/issue-secret.ts");
  const nowMs = world.clock.unixMs();
  const [others, inherited] = [leafData(world, cluster), inheritedData(world, cluster)];
  const data = await issueSecret(wanted, { authority, former, others, inherited, nowMs });
  const flaw = judgeCertificate(data, wanted, { authority, nowMs })?.flaw;
  // Written again and again it would be of no more use.
  if (flaw !== undefined) throw new StepError(`cannot issue a valid certificate for Secret ${wanted.secret}: ${flaw}`);
  return data;
}
