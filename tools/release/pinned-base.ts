import { createHash } from "node:crypto";
import { must } from "../../server/lib/base/assert.ts";

/** The lines that name the default base image. The stage of each is called `…-node`. */
const BASE_LINE = /^FROM (?:--platform=\S+ )?(\S+) AS [a-z]+-node$/m;
const DIGEST = /@sha256:[0-9a-f]{64}$/;

/** Returns the base image that a Dockerfile names. */
export function parseBaseImage(dockerfile: string): string {
  return must(BASE_LINE.exec(dockerfile)?.[1], "the Dockerfile has a stage for the default base image");
}

/** Checks whether an image reference includes a digest, so that it always refers to the same image. */
export function isPinned(image: string): boolean {
  return DIGEST.test(image);
}

/**
 * Returns the Dockerfile with its base image pinned to the tag's current digest. `fetchManifest` returns the registry's
 * raw manifest for a tag.
 */
export function pinBaseImage(dockerfile: string, fetchManifest: (image: string) => Buffer): string {
  const current = parseBaseImage(dockerfile);
  const image = current.replace(DIGEST, "");
  const digest = createHash("sha256").update(fetchManifest(image)).digest("hex");
  return dockerfile.replaceAll(` ${current} AS `, ` ${image}@sha256:${digest} AS `);
}
