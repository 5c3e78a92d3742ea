# Kvorum's image as kubeadm expects etcd's: it runs as root, and stays with one minor version of etcd.
# Name it REPOSITORY/etcd:ETCD_VERSION-kvorum.VERSION. See docs/server/replace-etcd.md.
ARG IMAGE
FROM ${IMAGE}
ARG COMPATIBILITY
ENV ETCD_COMPATIBILITY=${COMPATIBILITY}
USER 0:0
