# A tag vX.Y.Z builds and publishes a release. A manual run only builds the files. See docs/internals/releasing.md.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

concurrency: release-${{ github.ref }}

env:
  IMAGE: ${{ vars.IMAGE || format('ghcr.io/{0}', github.repository) }}
  TAG: ${{ github.event_name == 'push' && github.ref_name || '' }}

jobs:
  make:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: sudo apt-get update && sudo apt-get install --yes buildah qemu-user-static binfmt-support
      - run: npm ci
      - run: npm run check && npm test
      - name: Make the release
        run: sudo env "PATH=$PATH" npm run release -- --repository "$GITHUB_REPOSITORY" --image "${IMAGE,,}" ${TAG:+--tag "$TAG"}
      - uses: actions/upload-artifact@v5
        with:
          name: release
          path: release/
          if-no-files-found: error

  # A separate job, so that no npm package runs with access to the credentials.
  publish:
    if: github.event_name == 'push'
    needs: make
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/download-artifact@v6
        with:
          name: release
      - run: sha256sum --check SHA256SUMS
      - run: sudo apt-get update && sudo apt-get install --yes skopeo
      - name: Push the image
        env:
          REGISTRY_USER: ${{ vars.REGISTRY_USER || github.actor }}
          # The GitHub token is sent only to GitHub's own registry.
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD || (startsWith(env.IMAGE, 'ghcr.io/') && github.token) || '' }}
          REGISTRY_AUTH_FILE: ${{ runner.temp }}/registry.json
        run: |
          skopeo login --username "$REGISTRY_USER" --password-stdin "${IMAGE%%/*}" <<< "$REGISTRY_PASSWORD"
          skopeo copy --all --preserve-digests "oci-archive:kvorum-${TAG#v}.oci.tar" "docker://${IMAGE,,}:${TAG#v}"
      - name: Publish the release
        env:
          GH_TOKEN: ${{ github.token }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
        run: gh release create "$TAG" ./* --repo "$GITHUB_REPOSITORY" --verify-tag --title "$TAG" --notes-file NOTES.md --prerelease="$PRERELEASE"
