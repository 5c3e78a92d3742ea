import { ScalarType, type DescField, type DescMessage, type JsonValue } from "@bufbuild/protobuf";

/**
 * The maximum nesting of objects and arrays. The deepest transaction within etcd's default operation limit needs fewer
 * than 400 levels.
 */
const MAX_NESTING = 1500;
/** The syntax of a JSON number. A 64-bit integer may also be given as a string with this syntax. */
const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;
const STANDARD_BASE64 = /^[A-Za-z0-9+/\r\n]*(?:={1,2}[\r\n]*)?$/;
const URL_SAFE_BASE64 = /^[\w\r\n-]*(?:={1,2}[\r\n]*)?$/;
const BIG_INTEGERS: ReadonlySet<ScalarType> = new Set([ScalarType.INT64, ScalarType.UINT64]);

/**
 * Throws if a valid JSON text nests too deeply for the recursive decoders that follow, or repeats a name within an
 * object. The .proto name and the camel-case name of a field count as the same name. etcd's gateway (protobuf's JSON
 * mapping in Go) rejects both cases.
 */
export function checkStructure(text: string): void {
  const openContainers: (Set<string> | undefined)[] = [];
  let [start, end] = [0, 0];
  for (let index = 0; index < text.length; index++) {
    const character = text[index];
    if (character === '"') {
      [start, end] = [index, stringEnd(text, index)];
      index = end - 1;
    } else if (character === "{" || character === "[") {
      if (openContainers.push(character === "{" ? new Set() : undefined) > MAX_NESTING)
        throw new Error(`exceeded max depth (JSON may be nested ${String(MAX_NESTING)} deep)`);
    } else if (character === "}" || character === "]") openContainers.pop();
    else if (character === ":") addName(openContainers.at(-1), text.slice(start, end));
  }
}

/**
 * Returns the position after the string that begins at `start`. It avoids a regular expression, which would use stack
 * space for every character or escape.
 */
function stringEnd(text: string, start: number): number {
  for (let quote = text.indexOf('"', start + 1); quote >= 0; quote = text.indexOf('"', quote + 1)) {
    let backslashes = 0;
    while (text[quote - 1 - backslashes] === "\\") backslashes++;
    if (backslashes % 2 === 0) return quote + 1;
  }
  return text.length;
}

function addName(names: Set<string> | undefined, quoted: string): void {
  const name = (JSON.parse(quoted) as string).replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
  if (names?.has(name)) throw new Error(`duplicate field ${quoted}`);
  names?.add(name);
}

/**
 * Throws for values that etcd's gateway rejects and that our decoder would misread: bytes that are not base64, and
 * 64-bit integers given as strings that are not numbers.
 */
export function checkMessage(type: DescMessage, json: JsonValue): void {
  if (typeof json !== "object" || json === null || Array.isArray(json)) return;
  for (const field of type.fields) {
    const value = json[field.jsonName] ?? json[field.name];
    for (const element of Array.isArray(value) ? value : [value]) if (element !== undefined) checkValue(field, element);
  }
}

function checkValue(field: DescField, value: JsonValue): void {
  if (field.message) checkMessage(field.message, value);
  if (typeof value !== "string" || field.scalar === undefined) return;
  const isValid =
    field.scalar === ScalarType.BYTES ? isBase64(value) : !BIG_INTEGERS.has(field.scalar) || NUMBER.test(value);
  if (!isValid) throw new Error(`invalid value for ${ScalarType[field.scalar].toLowerCase()} field ${field.name}`);
}

/** Checks for base64 that has either the correct padding or none. */
function isBase64(text: string): boolean {
  return (
    (/[-_]/.test(text) ? URL_SAFE_BASE64 : STANDARD_BASE64).test(text) && (text.length % 4 === 0 || !text.includes("="))
  );
}
