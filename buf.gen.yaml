# Used by `npm run generate`. The output is JavaScript with declarations, because Node cannot run TypeScript enums.
version: v2
clean: true
plugins:
  - local: protoc-gen-es
    out: server/lib/proto/gen
    opt:
      - target=js+dts
      - import_extension=js
