import { marked } from "marked";
import { expect, test } from "vitest";
import { KINDS } from "#/operator/types/custom-resource-definition.ts";
import { kindPage } from "#/tools/reference/kind-page.ts";
import { LINKED_TYPES, linkedType } from "#/tools/reference/linked-types.ts";
import { prose } from "#/tools/reference/markdown.ts";

/** Returns the path and the schema of every field, except for the fields inside a linked type. */
function fieldsOf(kind, schema, prefix = "") {
  return Object.entries((schema.items ?? schema).properties ?? {}).flatMap(([name, field]) => {
    const path = `${prefix}${name}`;
    const isLinked = linkedType(kind, path, field) !== undefined;
    return [[path, field], ...(isLinked ? [] : fieldsOf(kind, field, `${path}${field.items ? "[]" : ""}.`))];
  });
}

/** Returns the full path of each row in the tables of a page. */
function documentedPaths(page) {
  let heading = "";
  return marked.lexer(page).flatMap((token) => {
    if (token.type === "heading") heading = token.text;
    if (token.type !== "table" || token.header[0].text !== "Field") return [];
    return token.rows.map(([{ text }]) => `${heading}.${/`(.*)`/.exec(text)[1]}`.replace(".[]", "[]"));
  });
}

test.each(KINDS)("the page of $kind has one row for each field of the spec, and every validation message", (kind) => {
  const [page, fields] = [kindPage(kind), fieldsOf(kind.kind, kind.schema).filter(([path]) => path.startsWith("spec"))];
  const paths = fields.map(([path]) => path).filter((path) => path.includes("."));
  const documented = documentedPaths(page);
  expect([new Set(documented), documented.length]).toEqual([new Set(paths), paths.length]);
  const rules = [kind.schema, ...fields.flatMap(([, field]) => [field, field.items ?? {}])].flatMap(
    (schema) => schema["x-kubernetes-validations"] ?? [],
  );
  expect(rules.filter(({ message }) => !page.includes(prose(message)))).toEqual([]);
});

test("every linked type belongs to an existing field", () => {
  const paths = KINDS.flatMap(({ kind, schema }) =>
    fieldsOf(kind, schema).flatMap(([path]) => [path, `${kind}.${path}`]),
  );
  expect(Object.keys(LINKED_TYPES).filter((path) => !paths.includes(path))).toEqual([]);
});

test.each(KINDS)("the page of $kind leaves its status, if it has one, to kubectl explain", (kind) => {
  expect(kindPage(kind)).toContain(`\`kubectl explain ${kind.singular}.status\``);
});

test.each([
  ["EtcdBackupSchedule.spec.external", "EtcdBackup.spec.external"],
  ["EtcdBackupStore.spec.azure.caCertificateRef", "EtcdBackupStore.spec.s3.caCertificateRef"],
  ["EtcdBackupStore.spec.azure.proxy", "EtcdBackupStore.spec.s3.proxy"],
  ["EtcdBackupStore.spec.jobs.inheritedMetadata", "EtcdCluster.spec.inheritedMetadata"],
  ["EtcdBackupStore.spec.jobs.podSecurityContext", "EtcdCluster.spec.podSecurityContext"],
  ["EtcdBackupStore.spec.jobs.resources", "EtcdCluster.spec.resources"],
])("%s has the same fields as %s, which it links to", (linking, linked) => {
  const schemas = new Map(KINDS.flatMap(({ kind, schema }) => fieldsOf("", schema, `${kind}.`)));
  expect(schemas.get(linking).properties).toEqual(schemas.get(linked).properties);
});

test("a description stays text in Markdown, and links only to the manual", () => {
  expect(
    marked.parseInline(prose("0 * * * *, <name>, [a](b), https://example.com/a_b. See docs/server/flags.md.")),
  ).toBe(
    '0 * * * *, &lt;name&gt;, [a](b), <code>https://example.com/a_b</code>. See <a href="../server/flags.md">docs/server/flags.md</a>.',
  );
});
