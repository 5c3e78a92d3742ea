import { row, type InvalidRow } from "./invalid.ts";
import { bucket, container, store, volume } from "./manifests.ts";

const BUCKET_ERROR = "bucket must be a bucket name of 3 to 63 lower-case letters";
const CREDENTIALS_ERROR = "s3 requires credentials: set exactly one of credentialsSecretRef and serviceAccountName";
const ENDPOINT_ERROR = "endpoint must be a URL without a path, such as https://s3.example.com:9000";
const PREFIX_ERROR = "prefix must be a path without a leading or trailing '/' and without '..'";

/** The EtcdBackupStores that the API server must reject. */
export const INVALID_STORES: readonly InvalidRow[] = [
  row("a store without a location", store({}), "set exactly one of s3, azure and persistentVolumeClaim"),
  row(
    "a store with two locations",
    store({
      s3: { bucket: "backups", credentialsSecretRef: { name: "keys" } },
      persistentVolumeClaim: { claimName: "backups" },
    }),
    "set exactly one of s3, azure and persistentVolumeClaim",
  ),
  row(
    "a proxy whose URL holds a password",
    bucket({ proxy: { url: "http://a:b@proxy:3128" } }),
    "put credentials in credentialsSecretRef",
  ),
  row("a bucket in upper case", bucket({ bucket: "Backups" }), BUCKET_ERROR),
  row("a bucket of two letters", bucket({ bucket: "ab" }), BUCKET_ERROR),
  row("a bucket with its prefix", bucket({ bucket: "backups/etcd" }), BUCKET_ERROR),
  row("a bucket that looks like an address", bucket({ bucket: "10.0.0.1" }), BUCKET_ERROR),
  row("a bucket without credentials", bucket({ credentialsSecretRef: undefined }), CREDENTIALS_ERROR),
  row("a bucket with keys and a role", bucket({ serviceAccountName: "etcd-backups" }), CREDENTIALS_ERROR),
  row(
    "a ServiceAccount with an invalid name",
    bucket({ credentialsSecretRef: undefined, serviceAccountName: "Etcd Backups" }),
    "serviceAccountName must be the name of a ServiceAccount",
  ),
  row(
    "an STS endpoint without a ServiceAccount",
    bucket({ stsEndpoint: "https://sts.example.com" }),
    "stsEndpoint requires serviceAccountName, because it issues credentials to a ServiceAccount",
  ),
  row(
    "an STS endpoint without TLS",
    bucket({ credentialsSecretRef: undefined, serviceAccountName: "s", stsEndpoint: "http://sts.example.com" }),
    "stsEndpoint must be an https URL",
  ),
  row("an endpoint without a scheme", bucket({ endpoint: "s3.example.com" }), ENDPOINT_ERROR),
  row("an endpoint of another protocol", bucket({ endpoint: "ftp://s3.example.com" }), ENDPOINT_ERROR),
  row("an endpoint with the bucket", bucket({ endpoint: "https://s3.example.com/backups" }), ENDPOINT_ERROR),
  row(
    "a CA for an endpoint without TLS",
    bucket({ endpoint: "http://s3.example.com", caCertificateRef: { name: "authority" } }),
    "caCertificateRef requires TLS: set endpoint to an https URL, or remove caCertificateRef",
  ),
  row(
    "encryption without a key",
    store({ persistentVolumeClaim: { claimName: "backups" }, encryption: {} }),
    "spec.encryption.keySecretRef: Required value",
  ),
  row("a region with spaces", bucket({ region: "EU West" }), "region must be a name such as us-east-1"),
  row("a prefix that is absolute", bucket({ prefix: "/etcd" }), PREFIX_ERROR),
  row("a prefix that contains '..'", bucket({ prefix: "a/../b" }), PREFIX_ERROR),
  row("a path that contains '..'", volume({ path: "../other" }), "path must be a directory within the volume"),
  row(
    "a claim with an invalid name",
    volume({ claimName: "My Claim" }),
    "claimName must be the name of a PersistentVolumeClaim",
  ),
  row("an account in upper case", container({ account: "Acme" }), "account must be a storage account name"),
  row("a container with its prefix", container({ container: "backups/etcd" }), "put a path in spec.azure.prefix"),
  row("a container without credentials", container({ credentialsSecretRef: undefined }), "azure requires credentials"),
  row("a container with a key and an identity", container({ serviceAccountName: "s" }), "azure requires credentials"),
  row(
    "an endpoint with a SAS token",
    container({ endpoint: "https://example.com/?sig=x" }),
    "SAS tokens are not supported",
  ),
  row(
    "a ServiceAccount identity without TLS",
    container({ credentialsSecretRef: undefined, serviceAccountName: "s", endpoint: "http://example.com" }),
    "serviceAccountName requires TLS",
  ),
];
