import { existsSync } from "node:fs";
import { join } from "node:path";
import { binFolder } from "../programs/go-binaries.ts";
import { repositoryRoot } from "../repository-root.ts";
import { kubernetesPath } from "./binaries.ts";
import { clientKubeconfigPath } from "./certificates.ts";
import { addresses, pkiFolder, stateFolder } from "./layout.ts";
import type { Program } from "./program.ts";

/** The servers that can store the API server's data: etcd 3.6 or Kvorum. */
export const STORES = ["etcd", "kvorum"] as const;
export type Store = (typeof STORES)[number];

const pki = (file: string): string => join(pkiFolder, file);

/** Returns the program that stores the API server's data. */
export function storeProgram(store: Store): Program {
  const kvorumPath = join(repositoryRoot, "dist/bin/etcd");
  if (store === "kvorum" && !existsSync(kvorumPath))
    throw new Error("dist/bin/etcd does not exist: build it with `npm run build`");
  return {
    name: "etcd",
    command: [
      store === "kvorum" ? kvorumPath : join(binFolder(), "etcd"),
      `--data-dir=${join(stateFolder, "etcd")}`,
      "--listen-client-urls=http://127.0.0.1:2379",
      "--advertise-client-urls=http://127.0.0.1:2379",
      "--listen-peer-urls=http://127.0.0.1:2380",
      "--initial-advertise-peer-urls=http://127.0.0.1:2380",
      "--initial-cluster=default=http://127.0.0.1:2380",
    ],
  };
}

export const apiServer: Program = {
  name: "kube-apiserver",
  command: [
    kubernetesPath("kube-apiserver"),
    "--etcd-servers=http://127.0.0.1:2379",
    "--secure-port=6443",
    `--advertise-address=${addresses.node}`,
    `--client-ca-file=${pki("ca.crt")}`,
    `--tls-cert-file=${pki("apiserver.crt")}`,
    `--tls-private-key-file=${pki("apiserver.key")}`,
    "--service-account-issuer=https://kubernetes.default.svc",
    `--service-account-key-file=${pki("sa.pub")}`,
    `--service-account-signing-key-file=${pki("sa.key")}`,
    `--service-cluster-ip-range=${addresses.services}`,
    "--authorization-mode=Node,RBAC",
    "--enable-admission-plugins=NodeRestriction,OwnerReferencesPermissionEnforcement",
    "--allow-privileged",
    `--kubelet-client-certificate=${pki("admin.crt")}`,
    `--kubelet-client-key=${pki("admin.key")}`,
    // The node's name does not resolve, so `kubectl logs` and `kubectl exec` would fail without this flag.
    "--kubelet-preferred-address-types=InternalIP",
  ],
};

export const controllerManager: Program = {
  name: "kube-controller-manager",
  command: [
    kubernetesPath("kube-controller-manager"),
    `--kubeconfig=${clientKubeconfigPath("controller-manager")}`,
    "--use-service-account-credentials",
    `--service-account-private-key-file=${pki("sa.key")}`,
    `--root-ca-file=${pki("ca.crt")}`,
    `--cluster-signing-cert-file=${pki("ca.crt")}`,
    `--cluster-signing-key-file=${pki("ca.key")}`,
    "--leader-elect=false",
    "--bind-address=127.0.0.1",
  ],
};

export const scheduler: Program = {
  name: "kube-scheduler",
  command: [
    kubernetesPath("kube-scheduler"),
    `--kubeconfig=${clientKubeconfigPath("scheduler")}`,
    "--leader-elect=false",
    "--bind-address=127.0.0.1",
  ],
};
