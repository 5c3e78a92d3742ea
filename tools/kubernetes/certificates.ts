import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { addresses, apiUrl, kubeconfigPath, pkiFolder, type NodeLayout } from "./layout.ts";

const VALIDITY_DAYS = "365";
const openssl = (...args: readonly string[]): void => {
  execFileSync("openssl", args, { cwd: pkiFolder, stdio: ["ignore", "ignore", "pipe"] });
};
const newKeyFlags = (name: string): readonly string[] => [
  "-newkey",
  "ec",
  "-pkeyopt",
  "ec_paramgen_curve:P-256",
  "-nodes",
  "-keyout",
  `${name}.key`,
];

/** The API server's clients, each with the certificate subject that determines its permissions. */
const CLIENTS = {
  admin: "/O=system:masters/CN=admin",
  "controller-manager": "/CN=system:kube-controller-manager",
  scheduler: "/CN=system:kube-scheduler",
  proxy: "/CN=system:kube-proxy",
} as const;

/** Creates the CA, the certificates and the kubeconfigs of one cluster. */
export function makeCertificates(): void {
  mkdirSync(pkiFolder, { recursive: true, mode: 0o700 });
  openssl(
    "req",
    "-x509",
    ...newKeyFlags("ca"),
    "-days",
    VALIDITY_DAYS,
    "-subj",
    "/CN=kvorum-throwaway-ca",
    "-out",
    "ca.crt",
  );
  openssl("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", "sa.key");
  openssl("pkey", "-in", "sa.key", "-pubout", "-out", "sa.pub");
  const { node, apiService } = addresses;
  const names = ["localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc"].map(
    (name) => `DNS:${name}`,
  );
  issueCertificate("apiserver", "/CN=kube-apiserver", ["IP:127.0.0.1", `IP:${apiService}`, `IP:${node}`, ...names]);
  for (const [client, subject] of Object.entries(CLIENTS)) addClient(client, subject, []);
}

/** Creates a kubelet's certificate, and its kubeconfig under the node's name. */
export function makeNodeCertificate({ name, address }: NodeLayout): void {
  addClient(name, `/O=system:nodes/CN=system:node:${name}`, [`DNS:${name}`, `IP:${address}`]);
}

function addClient(client: string, subject: string, alternativeNames: readonly string[]): void {
  issueCertificate(client, subject, alternativeNames);
  writeFileSync(clientKubeconfigPath(client), kubeconfig(client), { mode: 0o600 });
}

/** Returns the path of a client's kubeconfig. The administrator's kubeconfig is the one that users work with. */
export function clientKubeconfigPath(client: string): string {
  return client === "admin" ? kubeconfigPath : join(pkiFolder, `${client}.kubeconfig`);
}

function issueCertificate(name: string, subject: string, alternativeNames: readonly string[]): void {
  const extensions = ["extendedKeyUsage=clientAuth,serverAuth"];
  if (alternativeNames.length > 0) extensions.push(`subjectAltName=${alternativeNames.join(",")}`);
  writeFileSync(join(pkiFolder, `${name}.ext`), `${extensions.join("\n")}\n`);
  openssl("req", ...newKeyFlags(name), "-subj", subject, "-out", `${name}.csr`);
  const signer = ["-CA", "ca.crt", "-CAkey", "ca.key", "-CAcreateserial", "-days", VALIDITY_DAYS];
  openssl("x509", "-req", "-in", `${name}.csr`, ...signer, "-extfile", `${name}.ext`, "-out", `${name}.crt`);
}

function readBase64(file: string): string {
  return readFileSync(join(pkiFolder, file)).toString("base64");
}

/**
 * Returns a kubeconfig with embedded credentials, so that it works wherever it is copied. It is JSON, which is valid
 * YAML.
 */
function kubeconfig(client: string): string {
  const name = "kvorum-throwaway";
  return `${JSON.stringify(
    {
      apiVersion: "v1",
      kind: "Config",
      clusters: [{ name, cluster: { server: apiUrl, "certificate-authority-data": readBase64("ca.crt") } }],
      users: [
        {
          name: client,
          user: {
            "client-certificate-data": readBase64(`${client}.crt`),
            "client-key-data": readBase64(`${client}.key`),
          },
        },
      ],
      contexts: [{ name, context: { cluster: name, user: client } }],
      "current-context": name,
    },
    undefined,
    2,
  )}\n`;
}
