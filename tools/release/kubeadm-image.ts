import { join } from "node:path";
import { COMPATIBILITIES } from "../../server/lib/base/compatibility.ts";
import { buildah } from "../kubernetes/buildah.ts";
import { repositoryRoot } from "../repository-root.ts";

/** A value of --compatibility. Each has an image for kubeadm. */
export type Mode = keyof typeof COMPATIBILITIES;

/**
 * Returns the tag of an image for kubeadm, which reads it as etcd's version. It skips an upgrade to a lower tag, so a
 * later release of Kvorum must have a higher one.
 */
export function kubeadmTag(mode: Mode, version: string): string {
  return `${COMPATIBILITIES[mode].version}-kvorum.${version}`;
}

/** Returns the modes whose images a release has. A prerelease has none, because its tag would rank above the release's. */
export function kubeadmModes(version: string): readonly Mode[] {
  return version.includes("-") ? [] : (Object.keys(COMPATIBILITIES) as Mode[]);
}

/** Builds the image `name` for kubeadm from Kvorum's image, which must be in buildah's storage. It adds no layer. */
export async function buildKubeadmImage(
  image: string,
  mode: Mode,
  name: string,
  ...flags: readonly string[]
): Promise<void> {
  const settings = [`--build-arg=IMAGE=${image}`, `--build-arg=COMPATIBILITY=${mode}`, `--tag=${name}`];
  await buildah("bud", "--pull-never", ...settings, ...flags, join(repositoryRoot, "tools/kubeadm"));
}
