import { join } from "node:path";
import { corednsRelease, helmRelease, kubernetesRelease, versitygwRelease } from "../downloads/released-file.ts";
import { releasedEtcdBinaries } from "../etcd-binaries.ts";
import { goBinaries, goBinary, programPath, type GoModule, type GoProgram } from "../go-binaries.ts";

const RELEASES: Readonly<Record<string, string>> = { "1.37": "v1.37.3", "1.34": "v1.34.3" };
/** The release of Kubernetes for demo and tests. */
export const KUBERNETES_MINOR = process.env["KVORUM_KUBERNETES"] ?? "1.37";
const KUBERNETES = RELEASES[KUBERNETES_MINOR];
if (KUBERNETES === undefined) throw new Error(`KVORUM_KUBERNETES has to be ${Object.keys(RELEASES).join(" or ")}`);
const COREDNS = "v1.12.4";
const HELM = "v3.19.0";
const VERSITYGW = "v1.8.0";

const kubernetes = (name: string, seconds: number): GoProgram => ({
  name,
  path: `k8s.io/kubernetes/cmd/${name}`,
  seconds,
});
const VERSION = "k8s.io/component-base/version";

const KUBERNETES_MODULE: GoModule = {
  name: `kubernetes-${KUBERNETES_MINOR}`,
  hasOwnFolder: true,
  require: [`k8s.io/kubernetes@${KUBERNETES}`],
  staging: `k8s.io/kubernetes@${KUBERNETES}`,
  ldflags: `-s -w -X ${VERSION}.gitVersion=${KUBERNETES} -X ${VERSION}.gitMajor=1 -X ${VERSION}.gitMinor=${KUBERNETES_MINOR.slice(2)}`,
  released: kubernetesRelease(KUBERNETES),
  conda: ["server", "node", "client"].map((part) => `kubernetes-${part}=${KUBERNETES.slice(1)}`),
  builds: [
    kubernetes("kube-apiserver", 220),
    kubernetes("kube-controller-manager", 30),
    kubernetes("kube-scheduler", 10),
    kubernetes("kubelet", 40),
    kubernetes("kube-proxy", 10),
    kubernetes("kubectl", 30),
  ],
};

const MODULES: readonly GoModule[] = [
  KUBERNETES_MODULE,
  {
    name: "coredns",
    require: [`github.com/coredns/coredns@${COREDNS}`],
    released: corednsRelease(COREDNS),
    // An older one, which knows all that a throwaway cluster asks of it.
    conda: ["coredns=1.8.4"],
    builds: [{ name: "coredns", path: "github.com/coredns/coredns", seconds: 300 }],
  },
  {
    name: "helm",
    require: [`helm.sh/helm/v3@${HELM}`],
    released: helmRelease(HELM),
    conda: [`kubernetes-helm=${HELM.slice(1)}`],
    builds: [{ name: "helm", path: "helm.sh/helm/v3/cmd/helm", seconds: 60 }],
  },
  {
    name: "versitygw",
    require: [`github.com/versity/versitygw@${VERSITYGW}`],
    released: versitygwRelease(VERSITYGW),
    builds: [{ name: "versitygw", path: "github.com/versity/versitygw/cmd/versitygw", seconds: 150 }],
  },
  {
    name: "pause",
    require: [],
    sources: [join(import.meta.dirname, "pause.go")],
    builds: [{ name: "pause", path: ".", seconds: 10 }],
  },
];

/** Downloads or builds what is missing of Kubernetes, CoreDNS, Helm, an S3 gateway and etcd. Gives the folder of all but the first. */
export function kubernetesBinaries(): string {
  goBinaries(MODULES);
  return releasedEtcdBinaries();
}

/** Where `kubernetesBinaries` puts one of Kubernetes' own programs. */
export function kubernetesPath(name: string): string {
  return programPath(KUBERNETES_MODULE, name);
}

/** The program of the S3 gateway alone, for tests that need no Kubernetes. */
export function s3GatewayBinary(): string {
  return goBinary(MODULES, "versitygw");
}

/** One program alone, for those who start no whole Kubernetes. */
export function kubernetesBinary(name: string): string {
  return goBinary(MODULES, name);
}

if (process.argv[1] === import.meta.filename) console.log(kubernetesBinaries());
