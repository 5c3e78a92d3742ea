import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as prettier from "prettier";
import { KINDS } from "../../operator/types/custom-resource-definition.ts";
import { API_VERSION } from "../../operator/types/kind.ts";
import { kindPage } from "./kind-page.ts";
import { code, GENERATED_NOTE, prose, table } from "./markdown.ts";

/** Writes the reference of the operator's kinds to `docs/reference` under the target: an index, and a page per kind. */
export async function generateReference(target: string): Promise<void> {
  const folder = join(target, "docs/reference");
  mkdirSync(folder, { recursive: true });
  const pages = { README: indexPage(), ...Object.fromEntries(KINDS.map((kind) => [kind.singular, kindPage(kind)])) };
  for (const [name, text] of Object.entries(pages))
    writeFileSync(join(folder, `${name}.md`), await prettier.format(text, { parser: "markdown" }));
}

function indexPage(): string {
  const rows = KINDS.map(({ kind, singular, schema }) => [
    `[${kind}](${singular}.md)`,
    prose(schema.description ?? ""),
  ]);
  return [
    "# API reference",
    GENERATED_NOTE,
    `The operator has these kinds in ${code(API_VERSION)}. All are namespaced, and \`kubectl get kvorum\` lists the objects of all of them.`,
    table(["Kind", "Description"], rows),
    "`kubectl explain` shows the same descriptions for the version that you have installed, and those of the status fields:",
    "```sh\nkubectl explain etcdcluster.spec.storage\n```",
    "## How to read the tables",
    [
      "- A field's path is relative to its heading. `[]` stands for each item of a list.",
      "- **Required** means that the field must be set if the object around it is set.",
      "- The API server fills in a default only if the object around the field exists. A default of `{}` creates that object.",
      "- A description states any default that the operator chooses itself.",
      "- The API server rejects an object that breaks a validation rule, with the message that is listed below the table.",
      "- A Kubernetes type has a link instead of its fields. `kubectl explain` lists the fields that Kvorum accepts.",
    ].join("\n"),
    "## References",
    "A reference has one required field, `name`, which names an object in the same namespace. The name has up to 253 lower-case letters, digits, hyphens and dots.",
  ].join("\n\n");
}
