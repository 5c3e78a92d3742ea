import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { Architecture } from "../release/architecture.ts";
import { buildKubeadmImage, type Mode } from "../release/kubeadm-image.ts";
import { shippedEtcdctl } from "../programs/etcd-binaries.ts";
import { repositoryRoot } from "../repository-root.ts";
import { checkoutBaseImage } from "./base-image.ts";
import { buildah, clearLayersOverLimit } from "./buildah.ts";
import { npmSecrets, npmSettings } from "./npm-secrets.ts";
import { withFileLock } from "./file-lock.ts";
import { imageFolder } from "./layout.ts";
import { requirePackages } from "./packages.ts";
import { requireRootOnLinux } from "./require-root.ts";

/** The image of this checkout. */
export const KVORUM_IMAGE = "localhost/kvorum:dev";

/** Options for building the image. */
export interface ImageOptions {
  /** The build context. Defaults to this checkout. Its files must not change during the build. */
  readonly folder?: string;
  /** The image's name. Defaults to `KVORUM_IMAGE`. */
  readonly image?: string;
  readonly log?: (line: string) => void;
}

/** Builds the project's image from its Dockerfile, and returns the path of the archive. Unchanged layers are reused. */
export async function buildImage(options: ImageOptions = {}): Promise<string> {
  requireRootOnLinux();
  requirePackages();
  return withFileLock("images", () => build(options));
}

async function build({
  folder = repositoryRoot,
  image = KVORUM_IMAGE,
  log = console.log,
}: ImageOptions): Promise<string> {
  const startMs = performance.now();
  clearLayersOverLimit();
  const base = await checkoutBaseImage(folder, log);
  const workFolder = mkdtempSync(join(imageFolder, "kvorum-"));
  try {
    await buildDockerfile(folder, workFolder, [`--build-arg=BASE=${base}`, `--tag=${image}`]);
    await writeArchive(image, workFolder);
  } finally {
    rmSync(workFolder, { recursive: true, force: true });
  }
  log(`built ${image} in ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
  return filesOf(image).archive;
}

/** Builds the variant of this checkout's image for kubeadm, and returns the path of its archive. */
export async function buildImageForKubeadm(mode: Mode, name: string): Promise<string> {
  await buildImage();
  return withFileLock("images", async () => {
    await buildKubeadmImage(KVORUM_IMAGE, mode, name);
    const workFolder = mkdtempSync(join(imageFolder, "kvorum-"));
    await writeArchive(name, workFolder).finally(() => rmSync(workFolder, { recursive: true }));
    return filesOf(name).archive;
  });
}

/**
 * Builds a checkout's Dockerfile without pulling base images. The build uses the user's npm settings, which are written
 * to `workFolder`.
 */
export async function buildDockerfile(
  folder: string,
  workFolder: string,
  flags: readonly string[],
  architecture?: Architecture,
): Promise<void> {
  const etcdctl = join(workFolder, "etcdctl");
  mkdirSync(etcdctl, { recursive: true });
  copyFileSync(shippedEtcdctl(architecture), join(etcdctl, "etcdctl"));
  const npm = await npmSettings();
  const cache = npm.cache ?? "";
  await buildah(
    "bud",
    "--layers",
    "--pull-never",
    `--build-context=etcdctl=${etcdctl}`,
    ...npmSecrets(workFolder, npm),
    // Reuse the packages that `npm install` fetched for this checkout. The overlay mount leaves the user's cache
    // unchanged.
    ...(existsSync(cache) ? [`--volume=${cache}:/var/cache/npm:O`] : []),
    ...flags,
    folder,
  );
}

/** Returns the ID of the most recently built image. */
export function builtImageId(): string {
  return readFileSync(filesOf(KVORUM_IMAGE).idFile, "utf8").trim();
}

/** Writes the archive, unless it already holds this image. */
async function writeArchive(image: string, workFolder: string): Promise<void> {
  const { archive, idFile } = filesOf(image);
  const id = await buildah("images", "--quiet", "--no-trunc", image);
  if (existsSync(archive) && existsSync(idFile) && readFileSync(idFile, "utf8") === id) return;
  const tempPath = join(workFolder, "image.tar");
  await buildah("push", image, `docker-archive:${tempPath}:${image}`);
  renameSync(tempPath, archive);
  writeFileSync(idFile, id);
}

function filesOf(image: string): { readonly archive: string; readonly idFile: string } {
  const name = image === KVORUM_IMAGE ? "kvorum" : image.replaceAll(/\W/g, "-");
  return { archive: join(imageFolder, `${name}.tar`), idFile: join(imageFolder, `${name}.id`) };
}
