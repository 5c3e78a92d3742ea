import { fromBinary } from "@bufbuild/protobuf";
import { protoCamelCase } from "@bufbuild/protobuf/reflect";
import { FileDescriptorProtoSchema, type DescriptorProto } from "@bufbuild/protobuf/wkt";
import type { Plugin } from "rolldown";

/** Matches the call in generated code that describes a `.proto` file by its FileDescriptorProto in base64. */
const DESCRIPTOR_CALL = /\bfileDesc\("([\w+/]+)"/g;
/** Matches the protobuf-es module that decodes the descriptor. */
const DECODER = /@bufbuild\/protobuf\/dist\/esm\/codegenv2\/file\.js$/;

/** A replacement for that module, which accepts JSON instead of base64. */
const JSON_DECODER = `
  import { createEmbeddedFileRegistry } from "../registry.js";
  export function fileDesc(json, imports = []) {
    const file = { ...JSON.parse(json), dependency: imports.map(({ proto }) => proto.name) };
    return createEmbeddedFileRegistry(file, (name) => imports.find(({ proto }) => proto.name === name)).getFile(file.name);
  }`;

/**
 * Decodes the protobuf descriptors at bundle time. Decoding them at startup would take 25 ms, because protobuf-es first
 * builds the descriptors of descriptor.proto itself, and then runs a decoder that V8 has not optimized yet.
 */
export const DECODED_DESCRIPTORS: Plugin = {
  name: "decoded-descriptors",
  load: { filter: { id: DECODER }, handler: () => JSON_DECODER },
  transform: {
    filter: { id: /_pb\.js$/ },
    // The replacement moves no lines, so the source map stays valid.
    handler: (code) => ({
      code: code.replace(DESCRIPTOR_CALL, (_, base64: string) => toJsonDescriptorCall(base64)),
      map: null,
    }),
  },
};

function toJsonDescriptorCall(base64: string): string {
  const file = fromBinary(FileDescriptorProtoSchema, Buffer.from(base64, "base64"));
  file.messageType.forEach(addJsonNames);
  // Default values are inherited from the prototype, so JSON.stringify omits them. The default of `syntax` matters, so
  // it is copied explicitly. `$typeName` is read only on the outermost message.
  const json = JSON.stringify({ ...file, syntax: file.syntax }, (key, value: unknown) =>
    key === "$typeName" && value !== file.$typeName ? undefined : value,
  );
  return `fileDesc(${JSON.stringify(json)}`;
}

/** Restores the JSON names that generated code omits because they can be derived from the field names. */
function addJsonNames({ field: fields, nestedType }: DescriptorProto): void {
  for (const field of fields) field.jsonName ||= protoCamelCase(field.name);
  nestedType.forEach(addJsonNames);
}
