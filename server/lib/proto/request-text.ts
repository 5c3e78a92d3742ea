import type { DescField, DescMessage } from "@bufbuild/protobuf";

/** The logger truncates a log field at this length, so formatting stops here and skips the rest of a large request. */
const MAX_LENGTH = 1024;
const ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t", '"': '\\"', "\\": "\\\\" };

/**
 * Formats a key-value request for the log in protobuf's text format, as etcd does. Each value is replaced by its size.
 * Do not pass requests that can hold other secrets, such as passwords.
 */
export function requestText(schema: DescMessage, request: object): string {
  let text = "";
  for (const token of textTokens(schema, request)) {
    text += token;
    if (text.length > MAX_LENGTH) break;
  }
  return text.trimEnd();
}

function* textTokens(schema: DescMessage, message: object): Generator<string> {
  for (const field of schema.fields) {
    const value = fieldValue(field, message as Readonly<Record<string, unknown>>);
    if (value === undefined) continue;
    if (field.message) {
      for (const nested of (Array.isArray(value) ? value : [value]) as readonly object[]) {
        yield `${field.name}:<`;
        yield* textTokens(field.message, nested);
        yield "> ";
      }
    } else if (value instanceof Uint8Array) {
      yield field.name === "value" ? `value_size:${value.length} ` : `${field.name}:"${escapeBytes(value)}" `;
    } else {
      const scalar = value as number | bigint | boolean;
      yield `${field.name}:${field.enum?.value[Number(scalar)]?.name ?? String(scalar)} `;
    }
  }
}

/** Returns a field's value, or undefined if it is not set. */
function fieldValue({ oneof, localName }: DescField, message: Readonly<Record<string, unknown>>): unknown {
  if (oneof) {
    const chosen = message[oneof.localName] as { readonly case?: string; readonly value?: unknown } | undefined;
    return chosen?.case === localName ? chosen.value : undefined;
  }
  const value = message[localName];
  return (value instanceof Uint8Array ? value.length > 0 : Boolean(value)) ? value : undefined;
}

function escapeBytes(bytes: Uint8Array): string {
  const characters = Array.from(bytes.subarray(0, MAX_LENGTH), (byte) => {
    const character = String.fromCharCode(byte);
    return ESCAPES[character] ?? (byte >= 0x20 && byte < 0x7f ? character : `\\${byte.toString(8).padStart(3, "0")}`);
  });
  return characters.join("");
}
