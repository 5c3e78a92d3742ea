import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { must } from "../../server/lib/base/assert.ts";
import { NODE_ARCH, hostArchitecture, type Architecture } from "./architecture.ts";
import { BUNDLED_PACKAGES_FILE } from "../build/bundled-packages.ts";
import { baseImage, crossBaseImage } from "../kubernetes/base-image.ts";
import { buildah } from "../kubernetes/buildah.ts";
import { buildDockerfile } from "../kubernetes/image.ts";
import { BASE_IMAGE_PACKAGES, requirePackages } from "../kubernetes/packages.ts";
import { repositoryRoot } from "../repository-root.ts";
import { buildKubeadmImage, kubeadmModes, kubeadmTag } from "./kubeadm-image.ts";
import type { Release } from "./release.ts";

/**
 * A special value for the base image, which selects one that is built locally from Debian packages and the Node binary
 * from npm.
 */
export const LOCAL_BASE = "local";
const EMULATORS = { amd64: "qemu-x86_64", arm64: "qemu-aarch64" } as const satisfies Record<Architecture, string>;
/**
 * A script that runs in an image. It loads the native modules, and reports the architecture, the Node and glibc
 * versions, and the bundled packages.
 */
const PROBE_SCRIPT = `require("leveldown"); require("@node-rs/crc32");
JSON.stringify({ arch: process.arch, node: process.versions.node, glibc: process.report.getReport().header.glibcVersionRuntime,
bundled: require("./dist/${BUNDLED_PACKAGES_FILE}") })`;

/** The Node.js and glibc versions and the bundled packages in the image of one architecture. */
export interface Runtime {
  readonly architecture: Architecture;
  readonly node: string;
  readonly glibc: string;
  /** Each as `name@version`. */
  readonly bundled: readonly string[];
}

/** The base image, a scratch folder, and the path of the archives to write, without their endings. */
export interface ImageBuildOptions {
  readonly base: string;
  readonly workFolder: string;
  readonly stem: string;
}

/** Throws if this machine cannot build the image. Call it before building anything. */
export function requireImageBuilder({ architectures }: Release, base: string): void {
  if (process.platform !== "linux" || process.getuid?.() !== 0 || hostArchitecture === undefined)
    throw new Error("building the image needs root on Linux, amd64 or arm64");
  for (const architecture of architectures) {
    if (architecture === hostArchitecture || existsSync(`/proc/sys/fs/binfmt_misc/${EMULATORS[architecture]}`))
      continue;
    throw new Error(
      `this machine cannot run programs for ${architecture}: install qemu-user-static and binfmt-support, or pass --architectures ${hostArchitecture}`,
    );
  }
  requirePackages(base === LOCAL_BASE ? BASE_IMAGE_PACKAGES : ["buildah"]);
}

/**
 * Builds and test-runs the image for each architecture. It writes one OCI archive with an index of those images, and one
 * for each mode with their variants for kubeadm.
 */
export async function releaseImage(
  release: Release,
  { base, workFolder, stem }: ImageBuildOptions,
): Promise<readonly Runtime[]> {
  const { architectures, image, version } = release;
  const hostBase = await prepareBaseImage(must(hostArchitecture), base);
  const runtimes: Runtime[] = [];
  for (const architecture of architectures) {
    console.log(`the image for ${architecture} …`);
    const flags = [
      `--platform=linux/${architecture}`,
      // buildah 1.28 does not set these by itself.
      `--build-arg=BUILDPLATFORM=linux/${must(hostArchitecture)}`,
      `--build-arg=TARGETPLATFORM=linux/${architecture}`,
      `--build-arg=BASE=${hostBase}`,
      `--build-arg=RUNTIME_BASE=${architecture === hostArchitecture ? hostBase : await prepareBaseImage(architecture, base)}`,
      ...labels(release),
      ...(base === LOCAL_BASE ? [] : [`--label=org.opencontainers.image.base.name=${base}`]),
      `--tag=${nameOf(architecture)}`,
    ];
    await buildDockerfile(repositoryRoot, workFolder, flags, architecture);
    runtimes.push(await verifyImage(nameOf(architecture), architecture));
  }
  await writeIndex(architectures.map(nameOf), `oci-archive:${stem}.oci.tar:${image}:${version}`);
  for (const mode of kubeadmModes(version)) {
    const tag = kubeadmTag(mode, version);
    const variantOf = (architecture: Architecture): string => `${nameOf(architecture)}-${mode}`;
    for (const architecture of architectures)
      await buildKubeadmImage(nameOf(architecture), mode, variantOf(architecture), `--platform=linux/${architecture}`);
    const archive = join(dirname(stem), `etcd-${tag}.oci.tar`);
    await writeIndex(architectures.map(variantOf), `oci-archive:${archive}:${image}/etcd:${tag}`);
  }
  return runtimes;
}

function nameOf(architecture: Architecture): string {
  return `localhost/kvorum-release:${architecture}`;
}

async function writeIndex(images: readonly string[], destination: string): Promise<void> {
  const index = `localhost/kvorum-index:${randomUUID()}`;
  await buildah("manifest", "create", index);
  try {
    for (const name of images) await buildah("manifest", "add", index, `containers-storage:${name}`);
    await buildah("manifest", "push", "--all", "--format=oci", index, destination);
  } finally {
    await buildah("manifest", "rm", index);
  }
}

/**
 * Pulls or builds the base image for an architecture, and returns its name. Each architecture gets its own name,
 * because in buildah's storage a name refers to the image that was pulled last.
 */
async function prepareBaseImage(architecture: Architecture, base: string): Promise<string> {
  if (base === LOCAL_BASE)
    return architecture === hostArchitecture ? baseImage(console.log) : crossBaseImage(architecture);
  const name = `localhost/kvorum-release-base:${architecture}`;
  const id = await buildah("pull", "--quiet", "--policy=always", `--platform=linux/${architecture}`, base);
  await buildah("tag", id.trim(), name);
  return name;
}

function labels({ version, repository }: Release): readonly string[] {
  const revision = execFileSync("git", ["rev-parse", "HEAD"], { cwd: repositoryRoot, encoding: "utf8" }).trim();
  const values = { version, revision, source: `https://github.com/${repository}`, licenses: "Apache-2.0" };
  return Object.entries(values).map(([name, value]) => `--label=org.opencontainers.image.${name}=${value}`);
}

async function verifyImage(name: string, architecture: Architecture): Promise<Runtime> {
  const declaredArchitecture = (
    await buildah("inspect", "--type=image", "--format={{.OCIv1.Architecture}}", name)
  ).trim();
  const container = (await buildah("from", "--quiet", "--pull-never", name)).trim();
  const run = (...command: readonly string[]): Promise<string> => buildah("run", container, "--", ...command);
  try {
    const { arch, ...contents } = JSON.parse(await run("node", "--print", PROBE_SCRIPT)) as Omit<
      Runtime,
      "architecture"
    > & { readonly arch: string };
    if (declaredArchitecture !== architecture || arch !== NODE_ARCH[architecture])
      throw new Error(
        `the image for ${architecture} is labeled as ${declaredArchitecture}, and its Node.js is for ${arch}`,
      );
    await run("/usr/local/bin/etcd", "--version");
    await run("etcdctl", "version");
    await run("kvorum-operator", "--help");
    return { architecture, ...contents };
  } finally {
    await buildah("rm", container);
  }
}
