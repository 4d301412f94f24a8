# syntax=docker/dockerfile:1

# The base image is pinned by tag. To pin it by digest, append @sha256:... to the line below.
# A release reads only that line, but "docker build" also takes --build-arg BASE. To get the digest:
#   docker buildx imagetools inspect node:26-bookworm-slim
ARG BASE=node:26-bookworm-slim

# Empty, unless you pass your own etcd, etcdctl and etcdutl with --build-context etcd-binaries=DIR.
FROM scratch AS etcd-binaries
WORKDIR /

# Builds e2d, downloads etcd, and verifies the download against its checksum.
FROM $BASE AS build
WORKDIR /build
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY build.js is-installed.js tsconfig.json LICENSE ./
COPY machines machines
COPY src src
COPY visualizations visualizations
COPY docs/sbom.cdx.json docs/sbom.cdx.json
ARG REVISION
RUN npm pack --pack-destination /opt && sh src/packaging/container/lay-out.sh /opt/e2d-*.tgz /image
COPY --from=etcd-binaries / /etcd-binaries/
# The build fails unless it gets this version: 3.6.14 exactly, or 3.6 for any patch release.
ARG ETCD_VERSION=3.6
# For a release that e2d does not know: its checksums, one for each architecture, with commas.
ARG ETCD_SHA256
# The base URL of a mirror of the official releases.
ARG ETCD_RELEASES_URL
RUN E2D_ETCD_RELEASES_URL="${ETCD_RELEASES_URL:-$E2D_ETCD_RELEASES_URL}" node --import tsx \
    src/packaging/container/install-etcd.ts "$ETCD_VERSION" /etcd-binaries /image/etcd "$ETCD_SHA256"

# A release replaces the stage above with its own files. Do not add RUN here: it would need an
# emulator for the other architecture.
FROM $BASE
ARG VERSION=unknown
ARG REVISION=unknown
LABEL org.opencontainers.image.title="e2d" \
      org.opencontainers.image.description="Runs highly available etcd clusters" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"
ENV NODE_ENV=production \
    E2D_CONTAINER=true \
    E2D_DATA_DIR=/data \
    E2D_ETCD_CACHE_DIR=/opt/etcd
WORKDIR /app
COPY --from=build /image/etcd /opt/etcd
# The package contains all bundled dependencies, their licences, and an SBOM for scanners.
COPY --from=build /image/package .
COPY --from=build /image/bin /usr/local/bin
COPY --from=build --chown=node:node /image/volumes /
USER node

# Holds etcd's data, and e2d's state in /data/e2d. Everything else is lost with the container.
VOLUME /data

# Clients, peers, gossip.
EXPOSE 2379 2380 7980/tcp 7980/udp

# On SIGTERM, e2d needs time to stop etcd and finish the backup. Run the container with
# --stop-timeout 300.
STOPSIGNAL SIGTERM
# The container is unhealthy only if it cannot serve clients, not if another member is down.
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=3 \
  CMD e2d status --check || test $? -eq 1
# Restarts a crashed or hung "e2d run" without stopping etcd. Other commands go straight to e2d.
ENTRYPOINT ["e2d-container"]
CMD ["run"]
