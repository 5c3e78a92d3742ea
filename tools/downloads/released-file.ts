import type { Architecture } from "../release/architecture.ts";

/** The download location of a program's official Linux release. */
export interface ReleasedFile {
  readonly url: string;
  /** The URL of a file with the SHA-256 checksum, either alone or in a list in `sha256sum` format. */
  readonly checksumUrl: string;
  /** The program's path in the archive, if the file is a gzipped tar archive. */
  readonly member?: string;
}

/** Maps a program and an architecture to a file of one release. */
export type ReleaseLayout = (program: string, architecture: Architecture) => ReleasedFile;

/** Returns the layout of a Kubernetes release, in which each program is a separate file with its own checksum file. */
export function kubernetesRelease(version: string): ReleaseLayout {
  return (program, architecture) =>
    withChecksumUrl(`https://dl.k8s.io/release/${version}/bin/linux/${architecture}/${program}`);
}

/** Returns the layout that etcd's scripts/build-binary.sh and scripts/release.sh produce. */
export function etcdRelease(version: string): ReleaseLayout {
  const folder = gitHubReleaseUrl("etcd-io/etcd", version);
  return (program, architecture) => {
    const name = `etcd-${version}-linux-${architecture}`;
    return { url: `${folder}/${name}.tar.gz`, checksumUrl: `${folder}/SHA256SUMS`, member: `${name}/${program}` };
  };
}

/** Returns the layout that CoreDNS's Makefile.release produces. */
export function corednsRelease(version: string): ReleaseLayout {
  const folder = gitHubReleaseUrl("coredns/coredns", version);
  return (program, architecture) => ({
    ...withChecksumUrl(`${folder}/coredns_${version.slice(1)}_linux_${architecture}.tgz`),
    member: program,
  });
}

/** Returns the layout that Helm's scripts/get-helm-3 expects. */
export function helmRelease(version: string): ReleaseLayout {
  return (program, architecture) => ({
    ...withChecksumUrl(`https://get.helm.sh/helm-${version}-linux-${architecture}.tar.gz`),
    member: `linux-${architecture}/${program}`,
  });
}

/** Returns the layout that the S3 gateway's .goreleaser.yaml produces. */
export function versitygwRelease(version: string): ReleaseLayout {
  const folder = gitHubReleaseUrl("versity/versitygw", version);
  return (program, architecture) => {
    const name = `versitygw_${version}_Linux_${architecture === "amd64" ? "x86_64" : architecture}`;
    return { url: `${folder}/${name}.tar.gz`, checksumUrl: `${folder}/checksums.txt`, member: `${name}/${program}` };
  };
}

/** Returns the layout that cosign's .goreleaser.yml produces. */
export function cosignRelease(version: string): ReleaseLayout {
  const folder = gitHubReleaseUrl("sigstore/cosign", version);
  return (program, architecture) => ({
    url: `${folder}/${program}-linux-${architecture}`,
    checksumUrl: `${folder}/cosign_checksums.txt`,
  });
}

function gitHubReleaseUrl(repository: string, tag: string): string {
  return `https://github.com/${repository}/releases/download/${tag}`;
}

function withChecksumUrl(url: string): ReleasedFile {
  return { url, checksumUrl: `${url}.sha256` };
}
