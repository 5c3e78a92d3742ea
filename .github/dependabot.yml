# Weekly dependency updates. CONTRIBUTING.md says which of them need more than a review.
version: 2

updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    # The libraries are bundled into the product, so a compromised release should have time to be withdrawn.
    cooldown:
      default-days: 7
    # A package joins the first group that matches. A major update outside these families gets its own pull request.
    groups:
      # The code generator and its runtime must match.
      protobuf:
        patterns: ["@bufbuild/*"]
      # The exporter depends on exact versions of the SDK.
      opentelemetry:
        patterns: ["@opentelemetry/*"]
      object-stores:
        patterns: ["@aws-sdk/*", "@smithy/*", "@azure/*"]
      linters:
        patterns: ["oxlint*", "eslint-plugin-*", "prettier"]
      minor-and-patch:
        patterns: ["*"]
        update-types: [minor, patch]
    ignore:
      # The pinned Node changes together with its checksums and the base image.
      - dependency-name: kvorum-node
      - dependency-name: node-bin-darwin-*
      - dependency-name: node-darwin-*
      - dependency-name: node-linux-*
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]
      # A minor version sends a newer API version, which the Azurite in tools/pins.ts must support first.
      - dependency-name: "@azure/storage-blob"
        update-types: ["version-update:semver-major", "version-update:semver-minor"]

  - package-ecosystem: npm
    directory: /tools/site
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    groups:
      site:
        patterns: ["*"]

  # The client libraries that the tests run against Kvorum, and the program that reads its WAL.
  - package-ecosystem: gomod
    directories: [/test/external/server/api/clients/go, /test/external/server/storage/wal-go]
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      test-programs:
        patterns: ["*"]

  - package-ecosystem: maven
    directories: [/test/external/server/api/clients/jetcd]
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      test-programs:
        patterns: ["*"]

  - package-ecosystem: cargo
    directories: [/test/external/server/api/clients/rust]
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      test-programs:
        patterns: ["*"]

  - package-ecosystem: npm
    directories: [/test/external/server/api/clients/npm-etcd3]
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      test-programs:
        patterns: ["*"]

  - package-ecosystem: pip
    directories: [/test/external/server/api/clients/python]
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    # The other lines are the upper limits that this library needs.
    allow:
      - dependency-name: etcd3

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    groups:
      actions:
        patterns: ["*"]

  # A new digest needs only a review. A new version fails the tests until the pinned Node follows it.
  - package-ecosystem: docker
    directories: [/, /tools/demo]
    schedule:
      interval: weekly
    groups:
      base-image:
        patterns: ["*"]
    ignore:
      - dependency-name: library/node
        update-types: ["version-update:semver-major"]
