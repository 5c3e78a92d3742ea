import { hash } from "node:crypto";
import { evaluateCertificate } from "../../certificates/evaluate-certificate.ts";
import { secretCertificate, isIssuedBy, secretText, secretTrustedCAs } from "../../certificates/secret-data.ts";
import { newPassword } from "../../etcd/password.ts";
import { keyOf } from "../../kube/object-key.ts";
import type { UserObservation } from "../../plan/user/user-step.ts";
import { certificateSubject, type DesiredCertificate } from "../../resources/tls/cluster-certificates.ts";
import { userCertificate } from "../../resources/tls/user-certificate.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import { certificateData, certificateSecret, type StoredSecret } from "../tls/certificate-secret.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { memberData } from "../tls/leaf-data.ts";
import { ownObject, ownOrOwnerless } from "../own-object.ts";
import { writeCertificate } from "../tls/write-certificate.ts";

type Caches = Pick<ControllerDependencies, "informers" | "clock">;

/** Returns the state of an EtcdUser's Secret. */
export function userSecretState(dependencies: Caches, user: EtcdUser, cluster: EtcdCluster): UserObservation["secret"] {
  if (isSecretCurrent(dependencies, user, cluster)) return "Current";
  // An orphaned Secret may be that of another user, and a certificate for this one is then a new credential.
  const subject = secretCertificate(dependencies.informers.secrets.get(keyOf(user))?.data)?.subject;
  const isRenamed =
    subject !== undefined && subject !== certificateSubject(desiredCertificate(dependencies, user, cluster));
  return !isRenamed && isSecretIssued(dependencies, user, cluster) ? "Outdated" : "Unissued";
}

/**
 * Checks whether the user has been given access to this cluster's data. The Secret may also be left from an earlier
 * cluster of the same name, and a certificate for the present one would then be a new credential.
 */
export function isSecretIssued(dependencies: Caches, user: EtcdUser, cluster: EtcdCluster): boolean {
  const { metadata, spec } = cluster;
  const secret = ownOrOwnerless(user, metadata.name, dependencies.informers.secrets.get(keyOf(user)));
  if (!secret) return false;
  const isNewer = (secret.metadata.creationTimestamp ?? "") >= (metadata.creationTimestamp ?? "");
  return isNewer || spec.bootstrap?.adopt !== undefined || isTrustedByMembers(dependencies, cluster, secret);
}

/**
 * Checks whether an EtcdUser's Secret is up to date. It must have the current CA bundle, and a certificate that the
 * members trust and that is not due for renewal.
 */
function isSecretCurrent(dependencies: Caches, user: EtcdUser, cluster: EtcdCluster): boolean {
  const secret = findUserSecret(dependencies, user);
  const caSecret = certificateData(dependencies, cluster, "Authority");
  const evaluation = evaluateCertificate(secret?.data, desiredCertificate(dependencies, user, cluster), {
    caSecret,
    nowMs: dependencies.clock.unixMs(),
  });
  return (
    evaluation?.hasCurrentBundle === true &&
    evaluation.problem === undefined &&
    isTrustedByMembers(dependencies, cluster, secret)
  );
}

/**
 * Checks whether the members trust the cluster's current CA. They may not trust a new CA yet, and would reject the
 * certificates that it signs.
 */
export function isCATrusted(dependencies: Caches, cluster: EtcdCluster): boolean {
  return isTrustedByMembers(dependencies, cluster, certificateSecret(dependencies, cluster, "Authority"));
}

/** Creates an EtcdUser's Secret, or reissues the certificate in it. */
export function writeUserSecret(
  dependencies: ControllerDependencies,
  user: EtcdUser,
  cluster: EtcdCluster,
): Promise<void> {
  const cached = findUserSecret(dependencies, user);
  // If the members have stopped trusting the CA that signed this Secret, discard its data so that the user stops
  // trusting that CA too.
  const reusableData = isTrustedByMembers(dependencies, cluster, cached) ? cached?.data : undefined;
  return writeCertificate(dependencies, cluster, desiredCertificate(dependencies, user, cluster), {
    owner: user,
    cached,
    reusableData,
  });
}

/** Returns the password in a user's Secret, or an empty string if there is none. */
export function storedPassword(dependencies: Caches, user: EtcdUser): string {
  return secretText(findUserSecret(dependencies, user)?.data, "password") ?? "";
}

/** Returns a digest of that password. The Secret's UID is the salt, so that a reader of the status cannot test guesses. */
export function passwordDigest(dependencies: Caches, user: EtcdUser): string | undefined {
  const password = storedPassword(dependencies, user);
  const salt = findUserSecret(dependencies, user)?.metadata.uid ?? "";
  return password === "" ? undefined : hash("sha256", `${salt} ${password}`).slice(0, 16);
}

function desiredCertificate(dependencies: Caches, user: EtcdUser, cluster: EtcdCluster): DesiredCertificate {
  const password = user.spec.login === "Password" ? storedPassword(dependencies, user) || newPassword() : undefined;
  return userCertificate(user, cluster, password);
}

function findUserSecret({ informers }: Caches, user: EtcdUser): StoredSecret | undefined {
  return ownObject(user, informers.secrets.get(keyOf(user)));
}

/**
 * Checks whether the members trust the issuer of the Secret's certificate. They may not: after a compromise, the
 * cluster gets a new CA and stops trusting all earlier ones.
 */
function isTrustedByMembers(dependencies: Caches, cluster: EtcdCluster, secret: StoredSecret | undefined): boolean {
  const certificate = secretCertificate(secret?.data);
  const members = memberData(dependencies, cluster);
  if (!certificate || members.length === 0) return false;
  // Check each distinct bundle once. Verifying signatures is slow, and members usually have the same bundle.
  const bundles = new Map(members.map((data) => [data["ca.crt"], data]));
  return [...bundles.values()].every((data) =>
    secretTrustedCAs(data).some((issuer) => isIssuedBy(certificate, issuer)),
  );
}
