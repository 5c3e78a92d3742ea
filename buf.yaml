version: v2
modules:
  - path: server/lib/proto
