import { ScalarType, type DescField, type DescMessage, type JsonValue } from "@bufbuild/protobuf";

/** Objects and lists within each other. The deepest transaction that etcd's default limit of operations admits has under 400. */
const MAX_NESTING = 1500;
/** A number as JSON writes it; a 64-bit integer may stand in a text. */
const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;
const STANDARD_BASE64 = /^[A-Za-z0-9+/\r\n]*(?:={1,2}[\r\n]*)?$/;
const URL_SAFE_BASE64 = /^[\w\r\n-]*(?:={1,2}[\r\n]*)?$/;
const BIG_INTEGERS: ReadonlySet<ScalarType> = new Set([ScalarType.INT64, ScalarType.UINT64]);

/**
 * Throws for a valid JSON text that nests too deeply for the recursive decoders that follow, or that has a name twice in one object,
 * also if once as in the .proto file and once in camel case. etcd's gateway (protobuf's JSON mapping in Go) refuses both.
 */
export function checkStructure(text: string): void {
  const open: (Set<string> | undefined)[] = [];
  let [start, end] = [0, 0];
  for (let index = 0; index < text.length; index++) {
    const character = text[index];
    if (character === '"') {
      [start, end] = [index, stringEnd(text, index)];
      index = end - 1;
    } else if (character === "{" || character === "[") {
      if (open.push(character === "{" ? new Set() : undefined) > MAX_NESTING) throw new Error("exceeded max depth");
    } else if (character === "}" || character === "]") open.pop();
    else if (character === ":") addName(open.at(-1), text.slice(start, end));
  }
}

/** The position after the string that begins at `start`. A regular expression would need stack for every character or escape. */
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

/** Throws for values that etcd's gateway refuses and our decoder would misread: bytes that are not base64, and texts that are no number. */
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

/** With the padding that its length needs, or with none. */
function isBase64(text: string): boolean {
  return (
    (/[-_]/.test(text) ? URL_SAFE_BASE64 : STANDARD_BASE64).test(text) && (text.length % 4 === 0 || !text.includes("="))
  );
}
