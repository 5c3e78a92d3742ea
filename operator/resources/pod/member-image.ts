import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import type { Platform } from "../platform.ts";

/**
 * Returns the image that a cluster's members run. It is the operator's own image, unless the spec sets another
 * repository, version or digest. A digest identifies the image exactly, so the tag is omitted if a digest is set.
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

/**
 * Splits an image reference into repository and tag. A colon in the last path segment starts the tag, while an earlier
 * colon belongs to the registry's port.
 */
function parseImage(image: string): { readonly repository: string; readonly tag: string | undefined } {
  const [name = ""] = image.split("@");
  const colon = name.lastIndexOf(":");
  return colon > name.lastIndexOf("/")
    ? { repository: name.slice(0, colon), tag: name.slice(colon + 1) }
    : { repository: name, tag: undefined };
}
