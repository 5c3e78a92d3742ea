import type { Release } from "./release.ts";

/** How to install a release, and its section of the changelog. One that is tagged must not be called unreleased there. */
export function releaseNotes(
  release: Release,
  changelog: string,
  { isTagged }: { readonly isTagged: boolean },
): string {
  const { version, repository, image, architectures } = release;
  const section = changelog.split(/^## /m).find((text) => text.split(/\s/, 1)[0] === version) ?? "";
  const [heading = "", ...lines] = section.trim().split("\n");
  if (lines.length === 0) throw new Error(`CHANGELOG.md says nothing under "## ${version}"`);
  if (isTagged && /unreleased/i.test(heading)) throw new Error(`CHANGELOG.md still calls ${version} unreleased`);
  const home = `https://github.com/${repository}`;
  const changes = lines
    .join("\n")
    .trim()
    // The page of a release is not beside the files, and it breaks a line wherever its source does.
    .replaceAll(/\]\((?![a-z]+:|#)/g, `](${home}/blob/v${version}/`)
    .replaceAll(/(?<=\S)\n {2}(?!- )(?=\S)/g, " ");
  return `## Install

    helm upgrade --install kvorum ${home}/releases/download/v${version}/kvorum-${version}.tgz --namespace kvorum-system --create-namespace

The image is \`${image}:${version}\`, for ${architectures.join(" and ")}. Check downloads with \`sha256sum --check --ignore-missing SHA256SUMS\`.

## Changes

${changes}
`;
}
