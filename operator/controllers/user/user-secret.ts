import { judgeCertificate } from "../../certificates/judge-certificate.ts";
import { certificateIn, isIssuedBy, secretText, trustedIn } from "../../certificates/secret-data.ts";
import { newPassword } from "../../etcd/password.ts";
import { keyOf } from "../../kube/object-key.ts";
import type { WantedCertificate } from "../../resources/cluster-certificates.ts";
import { userCertificate } from "../../resources/user-certificate.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import type { EtcdUser } from "../../types/etcd-user.ts";
import { certificateData, certificateSecret, type StoredSecret } from "../tls/certificate-secret.ts";
import type { ControllerWorld } from "../controller-world.ts";
import { memberData } from "../tls/leaf-data.ts";
import { ownObject } from "../own-object.ts";
import { writeCertificate } from "../tls/write-certificate.ts";

type Caches = Pick<ControllerWorld, "informers" | "clock">;

/** Whether an EtcdUser's Secret exists, with a certificate that the members trust and that is not due for renewal. */
export function hasUserSecret(world: Caches, user: EtcdUser, cluster: EtcdCluster): boolean {
  const secret = secretOf(world, user);
  const authority = certificateData(world, cluster, "Authority");
  const judged = judgeCertificate(secret?.data, wantedSecret(world, user, cluster), {
    authority,
    nowMs: world.clock.unixMs(),
  });
  return judged?.isWellInformed === true && judged.flaw === undefined && isTaken(world, cluster, secret);
}

/** Whether the members trust the cluster's authority of now: it may be a moment old, and what it signs would be of no use yet. */
export function hasAuthority(world: Caches, cluster: EtcdCluster): boolean {
  return isTaken(world, cluster, certificateSecret(world, cluster, "Authority"));
}

/** Creates an EtcdUser's Secret, or reissues the certificate in it. */
export function writeUserSecret(world: ControllerWorld, user: EtcdUser, cluster: EtcdCluster): Promise<void> {
  const known = secretOf(world, user);
  // Whom an authority has signed that is trusted no more must not trust it either.
  const former = isTaken(world, cluster, known) ? known?.data : undefined;
  return writeCertificate(world, cluster, wantedSecret(world, user, cluster), { owner: user, known, former });
}

/** The password in a user's Secret; empty if there is none. */
export function passwordOf(world: Caches, user: EtcdUser): string {
  return secretText(secretOf(world, user)?.data, "password") ?? "";
}

function wantedSecret(world: Caches, user: EtcdUser, cluster: EtcdCluster): WantedCertificate {
  const password = user.spec.login === "Password" ? passwordOf(world, user) || newPassword() : undefined;
  return userCertificate(user, cluster, password);
}

function secretOf({ informers }: Caches, user: EtcdUser): StoredSecret | undefined {
  return ownObject(user, informers.secrets.get(keyOf(user)));
}

/** Whether the members trust whoever has signed it: after a theft the cluster gets an authority that knows no former one. */
function isTaken(world: Caches, cluster: EtcdCluster, secret: StoredSecret | undefined): boolean {
  const certificate = certificateIn(secret?.data);
  const members = memberData(world, cluster);
  if (!certificate || members.length === 0) return false;
  // Signatures are slow to check, and members mostly trust the same.
  const bundles = new Map(members.map((data) => [data["ca.crt"], data]));
  return [...bundles.values()].every((data) => trustedIn(data).some((issuer) => isIssuedBy(certificate, issuer)));
}
