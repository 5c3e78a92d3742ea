import { readFileSync } from "node:fs";
import { join } from "node:path";
import { API_VERSION, type KindDefinition } from "../../operator/types/kind.ts";
import type { Schema } from "../../operator/types/schema/schema.ts";
import { code, GENERATED_NOTE, prose, table } from "./markdown.ts";
import { childFields, nestedFields, typeText, type Field } from "./schema-fields.ts";

/** Builds the reference page of one kind, in Markdown. */
export function kindPage(definition: KindDefinition): string {
  const { kind, singular, schema } = definition;
  const { spec, status } = schema.properties ?? {};
  return [
    `# ${kind}`,
    GENERATED_NOTE,
    `${prose(schema.description ?? "")} The [index](README.md#how-to-read-the-tables) explains the tables.`,
    ...(kind === "EtcdCluster" ? clusterIntroduction() : []),
    ...(spec ? specSections({ kind, path: "spec", schema: spec, isRequired: false }) : []),
    ...(status ? ["## status", `${code(`kubectl explain ${singular}.status`)} describes the status fields.`] : []),
    "## The whole object",
    namesTable(definition),
    ...ruleList(ruleMessages(schema).map(prose)),
  ].join("\n\n");
}

/** Shows the fields that most users set, before the tables of all fields. */
function clusterIntroduction(): readonly string[] {
  const example = readFileSync(join(import.meta.dirname, "cluster-example.yaml"), "utf8");
  return [
    "## Common fields",
    `\`\`\`yaml\n${example}\`\`\``,
    `Most clusters set only \`replicas\` and these: ${specLinks("resources", "storage", "server", "scheduling", "tls")}.`,
    `Next come ${specLinks("autoReplace", "access", "service", "limits")}. [The production checklist](../production.md) explains the choices.`,
  ];
}

function specLinks(...names: readonly string[]): string {
  return names.map((name) => `[${code(name)}](#spec${name.toLowerCase()})`).join(", ");
}

function namesTable({ plural, shortNames, scale }: KindDefinition): string {
  const subresources = ["status", ...(scale ? ["scale"] : [])];
  return table(
    ["API version", "Resource", "Short names", "Subresources"],
    [[code(API_VERSION), code(plural), nameList(shortNames), nameList(subresources)]],
  );
}

function nameList(names: readonly string[]): string {
  return names.map(code).join(", ") || "None";
}

/** Describes the spec. A field that has several fields of its own gets a separate section. */
function specSections(spec: Field): readonly string[] {
  const children = childFields(spec);
  const large = children.filter((child) => nestedFields(child).length > 1);
  const rows = children.flatMap((child) => (large.includes(child) ? [child] : [child, ...nestedFields(child)]));
  return [
    "## spec",
    descriptionOf(spec),
    ...section(spec, rows, large),
    ...large.flatMap((field) => {
      const text = descriptionOf(field);
      const isAllInRow = text === firstSentence(text);
      return [`### ${field.path}`, ...(isAllInRow ? [] : [text]), ...section(field, nestedFields(field), [])];
    }),
  ];
}

function descriptionOf({ schema }: Field): string {
  return prose(schema.description ?? "");
}

function firstSentence(text: string): string {
  const end = text.search(/\. [A-Z]/);
  return end === -1 ? text : text.slice(0, end + 1);
}

/** Describes the fields of `parent`. Those in `linked` have their own section, which lists their rules. */
function section(parent: Field, fields: readonly Field[], linked: readonly Field[]): readonly string[] {
  const nameOf = ({ path }: Field): string => code(path.slice(parent.path.length).replace(/^\./, ""));
  const rows = fields.map((field) => [
    linked.includes(field) ? `[${nameOf(field)}](#${field.path.replaceAll(".", "").toLowerCase()})` : nameOf(field),
    typeText(field),
    defaultText(field),
    linked.includes(field) ? firstSentence(descriptionOf(field)) : descriptionOf(field),
  ]);
  const rules = fields
    .filter((field) => !linked.includes(field))
    .flatMap((field) => ruleMessages(field.schema).map((message) => ({ name: nameOf(field), message })));
  const fieldRules = [...Map.groupBy(rules, ({ message }) => message)].map(
    ([message, group]) => `${group.map(({ name }) => name).join(", ")}: ${prose(message)}`,
  );
  return [
    table(["Field", "Type", "Default", "Description"], rows),
    ...ruleList([...ruleMessages(parent.schema).map(prose), ...fieldRules]),
  ];
}

function defaultText({ schema, isRequired }: Field): string {
  if (schema.default === undefined) return isRequired ? "**Required**" : "";
  const isPlain = typeof schema.default === "string" && schema.default !== "";
  return code(isPlain ? schema.default : JSON.stringify(schema.default));
}

/** Returns the messages of the rules for a value, and for the elements of a list or a map. */
function ruleMessages(schema: Schema): readonly string[] {
  const element = schema.items ?? schema.additionalProperties;
  const messages = (schema["x-kubernetes-validations"] ?? []).map(({ message }) => message);
  return [...new Set([...messages, ...(element ? ruleMessages(element) : [])])];
}

function ruleList(messages: readonly string[]): readonly string[] {
  return messages.length === 0 ? [] : ["Validation messages:", messages.map((message) => `- ${message}`).join("\n")];
}
