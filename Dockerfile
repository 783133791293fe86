# One image for both the operator and the nodes. The default command runs a standalone server:
#
#   docker run -p 6379:6379 -v ringkv:/kvnode-data -e RINGKV_INITIAL_PASSWORD ringkv/ringkv:dev
#
# Without that variable, the first start generates a password in /kvnode-data/coordinator/secure/password.
#
# The image contains only the static binaries that `make image` compiles. It has no shell,
# packages or libraries, and building it needs no registry.
FROM scratch AS folder
WORKDIR /kvnode-data
WORKDIR /tmp

FROM scratch
LABEL org.opencontainers.image.title="ringkv" \
      org.opencontainers.image.description="A distributed key-value store that Kubernetes runs" \
      org.opencontainers.image.licenses="Apache-2.0"
ARG BIN=bin
COPY $BIN/manager $BIN/kvnode $BIN/kvctl /
# /tmp for kvctl, and the default data directory of kvnode. A new volume mounted there inherits its
# owner. It is not /data, because compose.yaml mounts volumes there that belong to root.
COPY --from=folder --chown=65532:65532 / /
ENV PATH=/
USER 65532:65532
CMD ["/kvnode", "--bind=0.0.0.0"]
