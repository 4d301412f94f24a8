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
    # e2d supports Node.js 20.19. Rules with update-types do not hold back security updates.
    ignore:
      # Major versions often drop a Node.js release.
      - dependency-name: "*"
        update-types: [version-update:semver-major]
      # The AWS SDK needs Node.js 22 from January 2027, without a new major version.
      - dependency-name: "@aws-sdk/*"
        update-types: [version-update:semver-minor, version-update:semver-patch]
      - dependency-name: "@smithy/*"
        update-types: [version-update:semver-minor, version-update:semver-patch]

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
      # The fault tests run on the image's major version of Node.js, so change both together.
      - dependency-name: node
        update-types: [version-update:semver-major]
