name: Prepare the runner
description: Gives an Ubuntu runner what .ci/in-debian needs.

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v6
      with:
        node-version: 26
        package-manager-cache: false
    # The tests have run only with this npm. No lockfile can choose npm's own version.
    - shell: bash
      run: npm install --global npm@11.19.1 # zizmor: ignore[adhoc-packages]
    - uses: actions/setup-go@v6
      with:
        go-version: "1.27"
        cache: false
    - uses: mamba-org/setup-micromamba@v3
      with:
        micromamba-version: 2.9.0-0
        init-shell: none
        generate-run-shell: false
    - name: Install debootstrap, free disk space and raise kernel limits
      shell: bash
      run: |
        sudo apt-get -qq update
        sudo apt-get -qq install --yes debootstrap debian-archive-keyring
        # A runner promises only 14 GB, and the tools, builds and images may need more.
        sudo rm -rf /usr/local/lib/android /usr/local/.ghcup /usr/share/dotnet
        # The kubelets of the pod tests watch many files, and run in user namespaces.
        sudo sysctl fs.inotify.max_user_instances=8192 kernel.apparmor_restrict_unprivileged_userns=0
