name: Nightly

on:
  schedule:
    - cron: "23 2 * * *"
  workflow_dispatch:

permissions: {}

concurrency:
  group: nightly

jobs:
  check:
    name: ${{ matrix.step }}
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    # These have never run on cgroup v2, and must not hide the failures of the other jobs.
    # Remove each from this line once it has passed.
    continue-on-error: ${{ contains(fromJSON('["pods", "kubeadm", "rehearsal"]'), matrix.step) }}
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        # test/candidate/steps.ts defines these steps.
        step:
          - seeds
          - backup-seeds
          - pairs
          - mutations
          - fuzz
          - properties
          - kill-points
          - pods
          - kubeadm
          - rehearsal
          - matrix-3.4
          - newest-etcd
    env:
      STEP: ${{ matrix.step }}
    steps:
      - uses: actions/checkout@v6
        with:
          # The pod tests build the previous release from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare-runner
      - run: sudo env PATH="$PATH" .ci/in-debian npm run candidate -- "$STEP"
      - if: ${{ !cancelled() }}
        run: cat coverage/candidate/report.md >> "$GITHUB_STEP_SUMMARY"
      # The tests ran as root, and some of their files are private.
      - if: ${{ !cancelled() }}
        run: sudo chown -R "$(id -u)" coverage
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.step }}
          path: coverage
          retention-days: 14
          overwrite: true
