#!/bin/sh
# Builds the contents of the npm package. npm runs this for "npm pack" and for a git URL.
set -eu
exec 1>&2

# For a global git URL, npm links to a temporary clone, deletes the clone, and reports success.
# It sets the second variable while it prepares such a clone.
if [ "${npm_config_global:-}" = true ] && [ -n "${_PACOTE_NO_PREPARE_:-}" ]; then
  echo 'npm cannot install e2d globally from a git URL. Build a tarball, and install that:'
  echo "  npm pack '$_PACOTE_NO_PREPARE_' --allow-git=all"
  echo '  npm install --global ./e2d-*.tgz'
  exit 1
fi

# npm also runs this after it has installed the dependencies of a checkout, which needs no build.
case ${npm_command:-},${npm_config_global:-false} in
  ci,false | install,false) [ "${npm_config_local_prefix:-}" != "$(pwd -P)" ] || exit 0 ;;
esac

# These options are meant for the user's own command, and not for the installation of build tools.
unset npm_config_global npm_config_location npm_config_prefix npm_config_dry_run
npm run --silent setup
node build.js
# Two packages provide "tsc". The declarations come from the older one, so more applications can read them.
node node_modules/typescript/bin/tsc --project src/e2db --noCheck
tsx src/packaging/write-licences.ts
