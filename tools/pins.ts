/** A version that `tools/verify/warn-of-newer-pins.ts` compares with the tags of a repository on GitHub. */
export interface WatchedPin {
  readonly version: string;
  readonly repository: string;
  /** Only releases that begin with this many of the version's numbers count as newer. */
  readonly fixedNumbers: 0 | 1 | 2;
}

/** A version that no later release can replace. */
export interface HeldPin {
  readonly version: string;
  readonly reason: string;
}

const newest = (repository: string, version: string): WatchedPin => ({ version, repository, fixedNumbers: 0 });
const ofMajor = (repository: string, version: string): WatchedPin => ({ version, repository, fixedNumbers: 1 });
const ofMinor = (repository: string, version: string): WatchedPin => ({ version, repository, fixedNumbers: 2 });
const held = (version: string, reason: string): HeldPin => ({ version, reason });

const ETCD = "etcd-io/etcd";
const KUBERNETES = "kubernetes/kubernetes";
const ON_CONDA = "it must be a release that conda-forge has";

/**
 * The versions that stand in no manifest, so that Dependabot cannot see them. A file that cannot import this one may
 * repeat a version, and `test/integration/tidy/pins.test.ts` checks that.
 */
export const PINS = {
  /** The etcdctl of the image and of the kubectl plugin. Both Dockerfiles repeat it. */
  etcdctl: ofMinor(ETCD, "3.6.18"),
  /** The releases that the two modes of `--compatibility` are compared with. */
  etcd36: ofMinor(ETCD, "3.6.18"),
  etcd37: newest(ETCD, "3.7.5"),
  /** The last series that serves etcd's v2 API. */
  etcd35: ofMinor(ETCD, "3.5.35"),
  earlyEtcd35: held("3.5.21", "from 3.5.26 on, etcd deletes the members that a restore has left in the database"),
  goOfEtcd: held(
    "1.26.11",
    "etcd builds its releases with this series, and Go 1.27 changes its limits on HTTP requests",
  ),
  /** The module with the load generator, the mixin and the sample configuration. */
  etcdRootModule: held("3.6.8", "the Go module proxy has no later release of this series"),
  raft: ofMinor("etcd-io/raft", "3.6.0"),
  bbolt: newest("etcd-io/bbolt", "1.4.3"),
  kubernetes129: held("1.29.4", ON_CONDA),
  kubernetes130: held("1.30.3", ON_CONDA),
  kubernetes131: held("1.31.4", ON_CONDA),
  kubernetes132: held("1.32.3", ON_CONDA),
  kubernetes133: held("1.33.4", ON_CONDA),
  kubernetes134: held("1.34.3", ON_CONDA),
  kubernetes135: ofMinor(KUBERNETES, "1.35.12"),
  kubernetes136: ofMinor(KUBERNETES, "1.36.8"),
  kubernetes137: newest(KUBERNETES, "1.37.3"),
  coredns: newest("coredns/coredns", "1.12.4"),
  /** It has every feature that a throwaway cluster needs. */
  corednsOnConda: held("1.8.4", ON_CONDA),
  helm: ofMajor("helm/helm", "3.19.0"),
  certManager: newest("cert-manager/cert-manager", "1.21.3"),
  versitygw: newest("versity/versitygw", "1.8.0"),
  /** It must support the API version that `@azure/storage-blob` sends. */
  azurite: newest("Azure/Azurite", "3.38.0"),
  /** It changes together with the checksum in `tools/programs/load-balancers.ts`. */
  envoy: newest("envoyproxy/envoy", "1.40.2"),
  /** Prometheus tags its Go module with versions of its own. */
  prometheusModule: ofMajor("prometheus/prometheus", "0.312.0"),
  jsonnet: newest("google/go-jsonnet", "0.21.0"),
  /** The release workflow repeats it. */
  cosign: newest("sigstore/cosign", "3.1.3"),
  actionlint: newest("rhysd/actionlint", "1.7.12"),
  shellcheck: newest("koalaman/shellcheck", "0.11.0"),
} as const;
