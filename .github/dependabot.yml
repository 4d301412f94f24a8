# docs/development/workflows.md says what to do with these pull requests.
version: 2

updates:
  - package-ecosystem: npm
    directories: [/, /.github/site]
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    # Each package stays pinned to one version.
    versioning-strategy: increase
    # Rules with update-types do not hold back security updates.
    ignore:
      # Follows the major version of Node.js.
      - dependency-name: "@types/node"
        update-types: [version-update:semver-major]
      # e2d shares one copy of each with etcd3, gRPC or the cloud SDKs.
      - dependency-name: cockatiel
        update-types: [version-update:semver-major]
      - dependency-name: protobufjs
        update-types: [version-update:semver-major]
      - dependency-name: https-proxy-agent
        update-types: [version-update:semver-major]
      # Their next minor releases add Apache Arrow and desktop tools, which exceeds the number of
      # production packages that test/architecture/supply-chain.test.ts allows.
      - dependency-name: "@azure/*"
        update-types: [version-update:semver-major, version-update:semver-minor]
      # The checks use its compiler API, which TypeScript 7 does not have.
      - dependency-name: typescript
        update-types: [version-update:semver-major]

  - package-ecosystem: github-actions
    directories: [/, /.github/actions/*]
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      actions:
        patterns: ["*"]

  - package-ecosystem: docker
    directory: /.github/base-image
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    ignore:
      # package.json requires the image's major version of Node.js, so change both together.
      - dependency-name: node
        update-types: [version-update:semver-major]
