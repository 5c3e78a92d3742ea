/** Returns the schema of a 32-bit integer field in a status. */
export function int32<const D extends string>(description: D): { type: "integer"; format: "int32"; description: D } {
  return { type: "integer", format: "int32", description };
}

/** Returns the schema of a 64-bit integer field in a status, such as a revision, a term or a size in bytes. */
export function int64<const D extends string>(description: D): { type: "integer"; format: "int64"; description: D } {
  return { type: "integer", format: "int64", description };
}

/** Returns the schema of a string field in a status. */
export function text<const D extends string>(description: D): { type: "string"; maxLength: 4096; description: D } {
  return { type: "string", maxLength: 4096, description };
}

/** Returns the schema of a timestamp field in a status, as RFC 3339 in UTC. */
export function time<const D extends string>(description: D): { type: "string"; format: "date-time"; description: D } {
  return { type: "string", format: "date-time", description };
}

/** Returns the schema of a boolean field in a status. */
export function flag<const D extends string>(description: D): { type: "boolean"; description: D } {
  return { type: "boolean", description };
}
