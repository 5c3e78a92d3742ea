#!/usr/bin/env bash
# Signs the checksums of the release in the current folder, and pushes and signs its image and its chart.
# It needs cosign, skopeo and Helm, and no Node, so that no npm package runs with access to the credentials.
#
#   publish.sh [FLAGS OF COSIGN]
#
# Without flags, cosign signs without a key, under the identity of the GitHub workflow that runs it.
set -euo pipefail
: "${VERSION:?name the version, without a v}" "${IMAGE:?name the image as REGISTRY/NAME}" "${CHARTS:?name the charts as REGISTRY/PATH}"
: "${REGISTRY_USER:?name the user of the registry}" "${REGISTRY_PASSWORD:?give the password of the registry}"

sha256sum --check SHA256SUMS

# The three programs share one login, which ends with this script.
DOCKER_CONFIG=$(mktemp -d)
trap 'rm -rf "$DOCKER_CONFIG"' EXIT
export DOCKER_CONFIG REGISTRY_AUTH_FILE=$DOCKER_CONFIG/config.json HELM_REGISTRY_CONFIG=$DOCKER_CONFIG/config.json
cosign login "${IMAGE%%/*}" --username "$REGISTRY_USER" --password-stdin <<< "$REGISTRY_PASSWORD"

# This comes first, so that nothing is pushed if signing does not work.
cosign sign-blob --yes "$@" --bundle SHA256SUMS.sigstore.json SHA256SUMS

# cosign gets the digests of the uploads, because a tag could move meanwhile.
skopeo copy --all --preserve-digests --digestfile "$DOCKER_CONFIG/digest" "oci-archive:kvorum-$VERSION.oci.tar" "docker://$IMAGE:$VERSION"
cosign sign --yes "$@" "$IMAGE@$(cat "$DOCKER_CONFIG/digest")"

helm push "kvorum-$VERSION.tgz" "oci://$CHARTS" 2>&1 | tee "$DOCKER_CONFIG/pushed"
cosign sign --yes "$@" "$CHARTS/kvorum@$(sed -n 's/^Digest: //p' "$DOCKER_CONFIG/pushed")"
