import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import type { Platform } from "../platform.ts";

/**
 * The image that a cluster's members run: the operator's own unless the spec names another repository, release or
 * digest. A digest is exact, so the tag is left out beside it.
 */
export function memberImage(
  { image, version }: Pick<EtcdClusterSpec, "image" | "version">,
  platform: Platform,
): string {
  if (image.repository === undefined && image.digest === undefined && version === undefined) return platform.image;
  const operatorImage = parseImage(platform.image);
  const repository = image.repository ?? operatorImage.repository;
  if (image.digest !== undefined) return `${repository}@${image.digest}`;
  return `${repository}:${version ?? operatorImage.tag ?? platform.version}`;
}

/** Images that may have been built before there was a port for health. */
const UP_TO_0_1_0 = /^0\.(?:0\.|1\.0(?:-|$))/;

/**
 * Whether that image is known to have the port for health; an older one would refuse the flag. A digest alone does not tell. The
 * operator's own release has no say in it: its upgrade restarts no member whose image is pinned.
 */
export function hasHealthPort({ image, version }: Pick<EtcdClusterSpec, "image" | "version">): boolean {
  return version === undefined ? image.digest === undefined : !UP_TO_0_1_0.test(version);
}

/** A colon in the last part of the path begins a tag; one before it belongs to the registry's port. */
function parseImage(image: string): { readonly repository: string; readonly tag: string | undefined } {
  const [name = ""] = image.split("@");
  const colon = name.lastIndexOf(":");
  return colon > name.lastIndexOf("/")
    ? { repository: name.slice(0, colon), tag: name.slice(colon + 1) }
    : { repository: name, tag: undefined };
}
