import { secretData } from "#/operator/certificates/secret-data.ts";
import { issueCertificate } from "#/server/security/x509/issue-certificate.ts";

const DAY_MS = 86_400_000;
const validFor = (days) => ({
  // The simulations start in the past.
  notBefore: new Date("2020-01-01"),
  notAfter: new Date(Date.now() + days * DAY_MS),
});

/** Creates a CA of an etcd that an EtcdCluster takes over. With `issuer`, it is an intermediate CA. */
export function createSourceCA(name, issuer?) {
  return issueCertificate({ subject: `CN=${name}`, hosts: [], isCA: true, issuer, ...validFor(1825) });
}

/** Issues a certificate. Without hosts, it is only for a client. */
export function issueFrom(issuer, subject, hosts = []) {
  return issueCertificate({ subject, hosts, isCA: false, isClientOnly: hosts.length === 0, issuer, ...validFor(365) });
}

/** Returns the data of a Secret with a certificate and its key, and optionally a CA. */
export function tlsSecretData({ certificate, key }, ca?) {
  return secretData({ "tls.crt": certificate, "tls.key": key, ...(ca && { "ca.crt": ca.certificate }) });
}
