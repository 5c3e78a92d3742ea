import type { Architecture } from "../architecture.ts";

/** Where its makers publish a program for Linux. */
export interface ReleasedFile {
  readonly url: string;
  /** Holds the file's SHA-256: alone, or in a list as `sha256sum` prints it. */
  readonly checksumUrl: string;
  /** The program's path in the file, if that is a gzipped tar archive. */
  readonly member?: string;
}

/** The layout of one release. */
export type ReleaseLayout = (program: string, architecture: Architecture) => ReleasedFile;

/** Each program by itself, with its checksum beside it. */
export function kubernetesRelease(version: string): ReleaseLayout {
  return (program, architecture) =>
    withChecksumUrl(`https://dl.k8s.io/release/${version}/bin/linux/${architecture}/${program}`);
}

/** As etcd's scripts/build-binary.sh and scripts/release.sh make it. */
export function etcdRelease(version: string): ReleaseLayout {
  const folder = gitHubReleaseUrl("etcd-io/etcd", version);
  return (program, architecture) => {
    const name = `etcd-${version}-linux-${architecture}`;
    return { url: `${folder}/${name}.tar.gz`, checksumUrl: `${folder}/SHA256SUMS`, member: `${name}/${program}` };
  };
}

/** As CoreDNS's Makefile.release makes it. */
export function corednsRelease(version: string): ReleaseLayout {
  const folder = gitHubReleaseUrl("coredns/coredns", version);
  return (program, architecture) => ({
    ...withChecksumUrl(`${folder}/coredns_${version.slice(1)}_linux_${architecture}.tgz`),
    member: program,
  });
}

/** As Helm's scripts/get-helm-3 reads it. */
export function helmRelease(version: string): ReleaseLayout {
  return (program, architecture) => ({
    ...withChecksumUrl(`https://get.helm.sh/helm-${version}-linux-${architecture}.tar.gz`),
    member: `linux-${architecture}/${program}`,
  });
}

/** As the S3 gateway's .goreleaser.yaml makes it. */
export function versitygwRelease(version: string): ReleaseLayout {
  const folder = gitHubReleaseUrl("versity/versitygw", version);
  return (program, architecture) => {
    const name = `versitygw_${version}_Linux_${architecture === "amd64" ? "x86_64" : architecture}`;
    return { url: `${folder}/${name}.tar.gz`, checksumUrl: `${folder}/checksums.txt`, member: `${name}/${program}` };
  };
}

function gitHubReleaseUrl(repository: string, tag: string): string {
  return `https://github.com/${repository}/releases/download/${tag}`;
}

function withChecksumUrl(url: string): ReleasedFile {
  return { url, checksumUrl: `${url}.sha256` };
}
