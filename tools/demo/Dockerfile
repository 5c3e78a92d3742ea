# The demo's image, made from the built files that tools/demo/image-context.ts collects.
# The last stage produces the same layout and settings as the one in ../../Dockerfile.
# Replaces the default base image, which stands in a FROM line because Dependabot does not read ARG lines.
ARG BASE=
# The source of etcdctl. To use a binary of your own: --build-context etcdctl=FOLDER, where FOLDER holds the file etcdctl.
ARG ETCD_IMAGE=quay.io/coreos/etcd:v3.6.18

FROM docker.io/library/node:26.15.1-bookworm-slim AS default-node

FROM ${ETCD_IMAGE} AS etcd
FROM scratch AS etcdctl
COPY --from=etcd /usr/local/bin/etcdctl /etcdctl

FROM ${BASE:-default-node} AS runtime
COPY . /kvorum
RUN node /kvorum/dist/lib/tools/runtime-root.js /runtime

FROM scratch
COPY --from=runtime /runtime /
COPY --from=etcdctl --chmod=755 /etcdctl /usr/local/libexec/etcdctl
WORKDIR /kvorum
COPY LICENSE package.json ./
COPY node_modules node_modules
COPY dist dist
ENV PATH=/kvorum/dist/bin:/usr/local/bin:/usr/bin UV_THREADPOOL_SIZE=20 MALLOC_ARENA_MAX=2 GLIBC_TUNABLES=glibc.malloc.mxfast=0 KVORUM_SIGHUP=default NODE_NO_WARNINGS=1 NODE_OPTIONS=--v8-pool-size=2
USER 65532:65532
EXPOSE 2379 2380 2381 2382
ENTRYPOINT ["/kvorum/dist/bin/etcd"]
