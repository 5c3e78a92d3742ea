import { fromBinary } from "@bufbuild/protobuf";
import { protoCamelCase } from "@bufbuild/protobuf/reflect";
import { FileDescriptorProtoSchema, type DescriptorProto } from "@bufbuild/protobuf/wkt";
import type { Plugin } from "rolldown";

/** How generated code describes a `.proto` file: its FileDescriptorProto in base64. */
const DESCRIPTOR_CALL = /\bfileDesc\("([\w+/]+)"/g;
/** The module of protobuf-es that decodes it. */
const DECODER = /@bufbuild\/protobuf\/dist\/esm\/codegenv2\/file\.js$/;

/** Takes that module's place, with JSON instead of base64. */
const JSON_DECODER = `
  import { createEmbeddedFileRegistry } from "../registry.js";
  export function fileDesc(json, imports = []) {
    const file = { ...JSON.parse(json), dependency: imports.map(({ proto }) => proto.name) };
    return createEmbeddedFileRegistry(file, (name) => imports.find(({ proto }) => proto.name === name)).getFile(file.name);
  }`;

/**
 * Decodes the descriptions of protobuf messages while bundling. At a start that would take 25 ms: protobuf-es first describes
 * descriptor.proto itself, and then decodes with code that is still cold.
 */
export const DECODED_DESCRIPTORS: Plugin = {
  name: "decoded-descriptors",
  load: { filter: { id: DECODER }, handler: () => JSON_DECODER },
  transform: {
    filter: { id: /_pb\.js$/ },
    // No line moves, so the source map holds.
    handler: (code) => ({
      code: code.replace(DESCRIPTOR_CALL, (_, base64: string) => toJsonDescriptorCall(base64)),
      map: null,
    }),
  },
};

function toJsonDescriptorCall(base64: string): string {
  const file = fromBinary(FileDescriptorProtoSchema, Buffer.from(base64, "base64"));
  file.messageType.forEach(addJsonNames);
  // Defaults are inherited, so JSON lacks them; that of the syntax counts. Only the outermost message is asked for its type.
  const json = JSON.stringify({ ...file, syntax: file.syntax }, (key, value: unknown) =>
    key === "$typeName" && value !== file.$typeName ? undefined : value,
  );
  return `fileDesc(${JSON.stringify(json)}`;
}

/** Generated code leaves out the JSON names that follow from the fields' own. */
function addJsonNames({ field: fields, nestedType }: DescriptorProto): void {
  for (const field of fields) field.jsonName ||= protoCamelCase(field.name);
  nestedType.forEach(addJsonNames);
}
