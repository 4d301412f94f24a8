# Nothing builds this file. Dependabot cannot read "ARG BASE" in the real Dockerfile, so it updates
# this copy. A test fails until both name the same image.
FROM node:26-bookworm-slim
