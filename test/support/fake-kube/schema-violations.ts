import Ajv from "ajv";
import { KINDS } from "#/operator/types/custom-resource-definition.ts";
import { API_VERSION } from "#/operator/types/kind.ts";
import { fillDefaults } from "#/operator/types/schema/schema-defaults.ts";

const SCHEMAS = new Map(KINDS.map(({ plural, schema }) => [`${API_VERSION}/${plural}`, schema]));
const RFC_3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)$/;
const ajv = new Ajv({
  allErrors: true,
  strict: false,
  formats: {
    "date-time": RFC_3339,
    int32: { type: "number", validate: (value) => Math.abs(value) < 2 ** 31 },
    int64: { type: "number", validate: (value) => Math.abs(value) < 2 ** 63 },
  },
});

/**
 * Returns the ways in which an object breaks the OpenAPI schema of its CRD. The API server would drop an unknown field,
 * which loses it silently, so that counts too. CEL rules are not evaluated, and the built-in kinds have no schema here.
 */
export function schemaViolations(resource, { apiVersion: _version, kind: _kind, metadata: _metadata, ...content }) {
  const schema = SCHEMAS.get(resource);
  if (!schema) return [];
  if (!ajv.getSchema(resource)) ajv.addSchema(jsonSchema(schema), resource);
  const object = fillDefaults(schema, content);
  const errors = ajv.validate(resource, object) ? [] : ajv.errors;
  return [
    ...errors.map((error) => `${ajv.errorsText([error], { dataVar: "" })} ${JSON.stringify(error.params)}`),
    ...duplicateKeys(schema, object, ""),
  ];
}

/** Translates Kubernetes' extensions and its treatment of unknown fields into JSON Schema. */
function jsonSchema({ properties, items, additionalProperties, ...schema }) {
  const translated = Object.entries(properties ?? {}).map(([name, property]) => [name, jsonSchema(property)]);
  return {
    ...schema,
    ...(schema["x-kubernetes-int-or-string"] && { type: ["integer", "string"] }),
    ...(schema["x-kubernetes-list-type"] === "set" && { uniqueItems: true }),
    ...(properties && { properties: Object.fromEntries(translated), additionalProperties: false }),
    ...(additionalProperties && { additionalProperties: jsonSchema(additionalProperties) }),
    ...(items && { items: jsonSchema(items) }),
  };
}

/** JSON Schema cannot say that the items of a list differ in their keys. */
function duplicateKeys({ properties = {}, items, "x-kubernetes-list-map-keys": keys }, value, path) {
  if (typeof value !== "object" || value === null) return [];
  if (!Array.isArray(value))
    return Object.keys(value).flatMap((name) => duplicateKeys(properties[name] ?? {}, value[name], `${path}/${name}`));
  const isUnique = !keys || new Set(value.map((item) => keys.map((key) => item[key]).join())).size === value.length;
  const nested = value.flatMap((item, index) => duplicateKeys(items ?? {}, item, `${path}/${index}`));
  return isUnique ? nested : [`${path} has two items with the same ${keys.join(" and ")}`, ...nested];
}
