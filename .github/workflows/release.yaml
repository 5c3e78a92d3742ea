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
  CHARTS: ${{ vars.CHARTS || format('{0}/charts', vars.IMAGE || format('ghcr.io/{0}', github.repository)) }}
  TAG: ${{ github.event_name == 'push' && github.ref_name || '' }}

jobs:
  make:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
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
        run: |
          sudo env "PATH=$PATH" npm run release -- --repository "$GITHUB_REPOSITORY" --image "${IMAGE,,}" --charts "${CHARTS,,}" \
            ${TAG:+--tag "$TAG"}
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: release/
          if-no-files-found: error

  # nightly.yaml sets a status for each list on the commit that it has tested.
  tested:
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      statuses: read
    strategy:
      fail-fast: false
      matrix:
        list: [nightly, prerelease]
    steps:
      - name: Require a green run of the list on this commit
        env:
          GH_TOKEN: ${{ github.token }}
          LIST: ${{ matrix.list }}
        run: |
          state=$(gh api --paginate "repos/$GITHUB_REPOSITORY/commits/$GITHUB_SHA/status" --jq ".statuses[] | select(.context == \"$LIST\").state")
          if [ "$state" != success ]; then
            echo "::error::The $LIST status of $GITHUB_SHA is ${state:-missing}. Run 'gh workflow run nightly.yaml -f list=$LIST -f ref=$GITHUB_SHA'. When it has passed, re-run this job."
            exit 1
          fi

  # A separate job, so that no npm package runs with access to the credentials or to the signing identity.
  publish:
    if: github.event_name == 'push'
    needs: [make, tested]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
      # cosign exchanges this token for a short-lived certificate, so there is no key to store.
      id-token: write
    steps:
      - uses: actions/checkout@v5
        with:
          sparse-checkout: tools/release
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          name: release
          path: release
      - uses: sigstore/cosign-installer@v4.1.2
        with:
          cosign-release: v3.1.3
      - run: sudo apt-get update && sudo apt-get install --yes skopeo
      - name: Sign the checksums, and push, sign and tag the image and the chart
        working-directory: release
        env:
          REGISTRY_USER: ${{ vars.REGISTRY_USER || github.actor }}
          # The GitHub token is sent only to GitHub's own registry.
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD || (startsWith(env.IMAGE, 'ghcr.io/') && github.token) || '' }}
        run: VERSION=${TAG#v} IMAGE=${IMAGE,,} CHARTS=${CHARTS,,} ../tools/release/publish.sh
      - name: Publish the release
        working-directory: release
        env:
          GH_TOKEN: ${{ github.token }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
        run: gh release create "$TAG" ./* --repo "$GITHUB_REPOSITORY" --verify-tag --title "$TAG" --notes-file NOTES.md --prerelease="$PRERELEASE"
