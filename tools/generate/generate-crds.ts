import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as prettier from "prettier";
import { stringify } from "yaml";
import { customResourceDefinition, KINDS } from "../../operator/types/custom-resource-definition.ts";
import { GROUP } from "../../operator/types/kind.ts";

const HEADER = "# Generated from operator/types by `npm run generate`.\n";
const TEMPLATE_METADATA = `  annotations:
    helm.sh/resource-policy: keep
    {{- with omit (.Values.commonAnnotations | default dict) "helm.sh/resource-policy" }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with .Values.commonLabels }}
  labels:
    {{- toYaml . | nindent 4 }}
  {{- end }}
`;

/**
 * Writes the CustomResourceDefinition of every kind to `crds/` under the target, in the repository's formatting. Also
 * writes each one as a chart template, because Helm never upgrades the files in a chart's own `crds/` folder.
 */
export async function generateCrds(target: string): Promise<void> {
  const folder = join(target, "crds");
  const templates = join(target, "charts/kvorum/templates/crds");
  for (const path of [folder, templates]) mkdirSync(path, { recursive: true });
  for (const kind of KINDS) {
    const yaml = stringify(customResourceDefinition(kind), { aliasDuplicateObjects: false, lineWidth: 0 });
    const text = await prettier.format(HEADER + yaml, { parser: "yaml", printWidth: 120 });
    const name = `${GROUP}_${kind.plural}.yaml`;
    writeFileSync(join(folder, name), text);
    writeFileSync(join(templates, name), asTemplate(text));
  }
}

/**
 * Turns a CRD into a template that is rendered only if `crds.install` is set. Helm keeps the CRD on uninstall, because
 * deleting it would delete all clusters.
 */
function asTemplate(yaml: string): string {
  const body = yaml.replaceAll("{{", '{{ "{{" }}').replace("\nmetadata:\n", () => `\nmetadata:\n${TEMPLATE_METADATA}`);
  return `{{- if .Values.crds.install }}\n${body}{{- end }}\n`;
}
