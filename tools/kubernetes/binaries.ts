import { join } from "node:path";
import { corednsRelease, helmRelease, kubernetesRelease, versitygwRelease } from "../downloads/released-file.ts";
import { releasedEtcdBinaries } from "../etcd-binaries.ts";
import { goBinaries, goBinary, type GoModule, type GoProgram } from "../go-binaries.ts";

/** 1.34 is the newest release whose kubelet also runs with cgroup v1, which many sandboxes still have. */
const KUBERNETES = "v1.34.3";
const NEWEST_KUBERNETES = "v1.37.2";
const COREDNS = "v1.12.4";
const HELM = "v3.19.0";
const VERSITYGW = "v1.8.0";

const kubernetes = (name: string, seconds: number): GoProgram => ({
  name,
  path: `k8s.io/kubernetes/cmd/${name}`,
  seconds,
});
const VERSION = "k8s.io/component-base/version";

const MODULES: readonly GoModule[] = [
  {
    name: "kubernetes",
    require: [`k8s.io/kubernetes@${KUBERNETES}`],
    staging: `k8s.io/kubernetes@${KUBERNETES}`,
    ldflags: `-s -w -X ${VERSION}.gitVersion=${KUBERNETES} -X ${VERSION}.gitMajor=1 -X ${VERSION}.gitMinor=34`,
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
  },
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

/** The folder with Kubernetes' own programs, CoreDNS, Helm, an S3 gateway and etcd; downloads or builds what is missing, once. */
export function kubernetesBinaries(): string {
  goBinaries(MODULES);
  return releasedEtcdBinaries();
}

/** The API server of the newest Kubernetes. */
export function newestApiServer(): string {
  const name = "kube-apiserver-1.37";
  const module: GoModule = {
    name: "kubernetes-1.37",
    require: [`k8s.io/kubernetes@${NEWEST_KUBERNETES}`],
    staging: `k8s.io/kubernetes@${NEWEST_KUBERNETES}`,
    ldflags: `-s -w -X ${VERSION}.gitVersion=${NEWEST_KUBERNETES} -X ${VERSION}.gitMajor=1 -X ${VERSION}.gitMinor=37`,
    released: (_name, architecture) => kubernetesRelease(NEWEST_KUBERNETES)("kube-apiserver", architecture),
    builds: [{ ...kubernetes("kube-apiserver", 220), name }],
  };
  return goBinary([module], name);
}

/** The program of the S3 gateway alone, for tests that need no Kubernetes. */
export function s3GatewayBinary(): string {
  return goBinary(MODULES, "versitygw");
}

/** One of the clients alone, for those who start no Kubernetes. */
export function clientBinary(name: "helm" | "kubectl"): string {
  return goBinary(MODULES, name);
}

if (process.argv[1] === import.meta.filename) console.log(kubernetesBinaries());
