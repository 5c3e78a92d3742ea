import { corednsRelease, helmRelease, kubernetesRelease, versitygwRelease } from "../downloads/released-file.ts";
import { releasedEtcdBinaries } from "../programs/etcd-binaries.ts";
import {
  goBinaries,
  goBinary,
  goModuleSource,
  hasBinaries,
  fetchPrebuiltBinaries,
  programPath,
  type GoModule,
} from "../programs/go-binaries.ts";
import { PINS } from "../pins.ts";

/** One release of each supported minor version, oldest first. conda-forge has those up to 1.34. */
const RELEASES: Readonly<Record<string, string>> = {
  "1.29": `v${PINS.kubernetes129.version}`,
  "1.30": `v${PINS.kubernetes130.version}`,
  "1.31": `v${PINS.kubernetes131.version}`,
  "1.32": `v${PINS.kubernetes132.version}`,
  "1.33": `v${PINS.kubernetes133.version}`,
  "1.34": `v${PINS.kubernetes134.version}`,
  "1.35": `v${PINS.kubernetes135.version}`,
  "1.36": `v${PINS.kubernetes136.version}`,
  "1.37": `v${PINS.kubernetes137.version}`,
};
/** The minor versions of Kubernetes that the chart supports, oldest first. */
export const KUBERNETES_MINORS: readonly string[] = Object.keys(RELEASES);
export const NEWEST_KUBERNETES_MINOR = "1.37";
const NEWEST_ON_CONDA = "1.34";
/** The Kubernetes version in use. The tests default to the newest, and the demo calls `preferPrebuiltKubernetes`. */
export let KUBERNETES_MINOR = process.env["KVORUM_KUBERNETES"] ?? NEWEST_KUBERNETES_MINOR;
const COREDNS = `v${PINS.coredns.version}`;
const HELM = `v${PINS.helm.version}`;
const VERSITYGW = `v${PINS.versitygw.version}`;

const PROGRAMS = ["kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy", "kubectl"];
const VERSION = "k8s.io/component-base/version";

/** Describes how to download or build the Kubernetes programs of one minor version. */
export function kubernetesModule(minor: string): GoModule {
  const release = kubernetesReleaseOf(minor);
  return {
    name: `kubernetes-${minor}`,
    hasOwnFolder: true,
    require: [`k8s.io/kubernetes@${release}`],
    staging: `k8s.io/kubernetes@${release}`,
    ldflags: `-s -w -X ${VERSION}.gitVersion=${release} -X ${VERSION}.gitMajor=1 -X ${VERSION}.gitMinor=${minor.slice(2)}`,
    releaseLayout: kubernetesRelease(release),
    ...(minorNumber(minor) <= minorNumber(NEWEST_ON_CONDA) && {
      conda: ["server", "node", "client"].map((part) => `kubernetes-${part}=${release.slice(1)}`),
    }),
    builds: PROGRAMS.map((name) => ({ name, path: `k8s.io/kubernetes/cmd/${name}` })),
  };
}

/** Returns the pinned release of a minor version, or the first release of one that is newer than the pinned ones. */
function kubernetesReleaseOf(minor: string): string {
  const release = minorNumber(minor) > minorNumber(NEWEST_KUBERNETES_MINOR) ? `v${minor}.0` : RELEASES[minor];
  if (release !== undefined) return release;
  const remedy = `KVORUM_KUBERNETES takes a minor version, ${KUBERNETES_MINORS[0] ?? ""} or newer`;
  throw new Error(`Kubernetes ${minor} is not supported: ${remedy}`);
}

function minorNumber(minor: string): number {
  return Number(/^1\.(\d+)$/.exec(minor)?.[1]);
}

const ADD_ONS: readonly GoModule[] = [
  {
    name: "coredns",
    require: [`github.com/coredns/coredns@${COREDNS}`],
    releaseLayout: corednsRelease(COREDNS),
    conda: [`coredns=${PINS.corednsOnConda.version}`],
    builds: [{ name: "coredns", path: "github.com/coredns/coredns" }],
  },
  {
    name: "helm",
    require: [`helm.sh/helm/v3@${HELM}`],
    releaseLayout: helmRelease(HELM),
    conda: [`kubernetes-helm=${HELM.slice(1)}`],
    builds: [{ name: "helm", path: "helm.sh/helm/v3/cmd/helm" }],
  },
];

const S3_GATEWAY: GoModule = {
  name: "versitygw",
  require: [`github.com/versity/versitygw@${VERSITYGW}`],
  releaseLayout: versitygwRelease(VERSITYGW),
  builds: [{ name: "versitygw", path: "github.com/versity/versitygw/cmd/versitygw" }],
};

/** Downloads or builds the missing programs of Kubernetes, CoreDNS and Helm. */
export function clusterBinaries(): void {
  goBinaries([kubernetesModule(KUBERNETES_MINOR), ...ADD_ONS]);
}

/**
 * Like `clusterBinaries`, but also fetches an S3 gateway and etcd for the tests. Returns the folder that holds all
 * programs except those of Kubernetes.
 */
export function kubernetesBinaries(): string {
  clusterBinaries();
  s3GatewayBinary();
  return releasedEtcdBinaries();
}

/**
 * Selects a Kubernetes version that is cached or can be downloaded, so that nothing has to be built. It falls back to
 * the newest version, and does nothing if KVORUM_KUBERNETES is set. Call it before importing `cluster.ts`, whose
 * modules compute their programs' paths when they load.
 */
export function preferPrebuiltKubernetes(onlyProgram?: string): void {
  if (process.env["KVORUM_KUBERNETES"] !== undefined) return;
  const requiredModule = (minor: string): GoModule => {
    const module = kubernetesModule(minor);
    return { ...module, builds: module.builds.filter(({ name }) => name === (onlyProgram ?? name)) };
  };
  const minors = [NEWEST_KUBERNETES_MINOR, NEWEST_ON_CONDA];
  KUBERNETES_MINOR =
    minors.find((minor) => hasBinaries(requiredModule(minor))) ??
    minors.find((minor) => fetchPrebuiltBinaries(requiredModule(minor))) ??
    NEWEST_KUBERNETES_MINOR;
}

/** Returns the path at which `clusterBinaries` puts a Kubernetes program. */
export function kubernetesPath(name: string): string {
  return programPath(kubernetesModule(KUBERNETES_MINOR), name);
}

/** Fetches only the S3 gateway and returns its path, for tests that need no Kubernetes. */
export function s3GatewayBinary(): string {
  return goBinary([S3_GATEWAY], "versitygw");
}

/** Fetches a single program and returns its path, for callers that do not start a whole cluster. */
export function kubernetesBinary(name: string): string {
  return goBinary([kubernetesModule(KUBERNETES_MINOR), ...ADD_ONS], name);
}

/** Fetches a Kubernetes program of the given minor version, regardless of KVORUM_KUBERNETES, and returns its path. */
export function kubernetesBinaryForVersion(minor: string, name: string): string {
  return goBinary([kubernetesModule(minor)], name);
}

/** Fetches kubeadm and returns its path. A throwaway cluster does not need it, so `clusterBinaries` leaves it out. */
export function kubeadmBinary(): string {
  const builds = [{ name: "kubeadm", path: "k8s.io/kubernetes/cmd/kubeadm" }];
  return goBinary([{ ...kubernetesModule(KUBERNETES_MINOR), builds }], "kubeadm");
}

/** Builds the tests of one of Kubernetes' packages, such as `test/integration/etcd`, and returns the program's path. */
export function kubernetesTestBinary(path: string): string {
  const { releaseLayout: _layout, conda: _conda, ...module } = kubernetesModule(KUBERNETES_MINOR);
  const name = `${path.replaceAll("/", "-")}.test`;
  return goBinary([{ ...module, builds: [{ name, path: `k8s.io/kubernetes/${path}`, isTest: true }] }], name);
}

/** Returns the folder with the sources of Kubernetes, and downloads them if necessary. */
export function kubernetesSource(): string {
  return goModuleSource(`k8s.io/kubernetes@${kubernetesReleaseOf(KUBERNETES_MINOR)}`);
}

/** Like `kubernetesSource`, for a module that Kubernetes publishes from its `staging` folder, such as `api`. */
export function kubernetesStagingSource(name: string): string {
  return goModuleSource(`k8s.io/${name}@${kubernetesReleaseOf(KUBERNETES_MINOR).replace("v1.", "v0.")}`);
}
